package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"go.uber.org/zap"
)

const (
	members = 3
	// memberProgram is the name under which this executable runs as etcd. kubectl etcd tune needs that
	// name too, to read the flags from a member's command line.
	memberProgram = "etcd"
)

// runMember runs etcd until the demo kills it. If the demo itself is killed, standard input is closed, and
// it returns an exit code.
func runMember() int {
	go etcdmain.Main(os.Args)
	_, _ = io.Copy(io.Discard, os.Stdin) // an error also means that the demo is gone
	return exitFailed
}

// cluster is an etcd whose members are processes. All their connections use mutual TLS.
type cluster struct {
	dir     string
	env     []string
	members []*member
}

type member struct {
	name       string
	clientAddr string
	peerAddr   string // what it listens on; the others connect to link
	link       *link

	process *process         // nil while it is stopped
	client  *clientv3.Client // nil while it is stopped
}

// newCluster returns a cluster that is not started yet. dir is its working directory.
func newCluster(dir string, ports block) *cluster {
	c := &cluster{dir: dir}
	for i, listener := range ports.links {
		c.members = append(c.members, &member{
			name: fmt.Sprintf("node%d", i), clientAddr: ports.client(i), peerAddr: ports.peer(i), link: newLink(listener, ports.peer(i)),
		})
	}
	return c
}

func (m *member) peerURL() string { return "https://" + m.link.listener.Addr().String() }

// endpoints returns the value for --endpoints.
func (c *cluster) endpoints() string {
	var addresses []string
	for _, m := range c.members {
		addresses = append(addresses, m.clientAddr)
	}
	return strings.Join(addresses, ",")
}

// start starts each member with the data directory data/NAME, and waits until all answer.
func (c *cluster) start(ctx context.Context, data string) error {
	for _, m := range c.members {
		if err := c.startMember(m, filepath.Join(data, m.name)); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		err := m.process.await(ctx, func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			m.client.ActiveConnection().ResetConnectBackoff()
			_, err := m.client.Get(ctx, "health")
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) startMember(m *member, dataDir string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the demo's executable: %w", err)
	}
	cmd := &exec.Cmd{Path: self, Args: c.commandLine(m, dataDir), Dir: c.dir, Env: c.env}
	if _, err := cmd.StdinPipe(); err != nil { // see runMember
		return fmt.Errorf("start %s: %w", m.name, err)
	}
	if m.process, err = startProcess(m.name, cmd, filepath.Join(c.dir, m.name+".log")); err != nil {
		return err
	}
	files := transport.TLSInfo{
		TrustedCAFile: filepath.Join(c.dir, "ca.crt"), CertFile: filepath.Join(c.dir, "client.crt"), KeyFile: filepath.Join(c.dir, "client.key"),
	}
	config, err := files.ClientConfig()
	if err != nil {
		return fmt.Errorf("read the client certificate: %w", err)
	}
	if m.client, err = clientv3.New(clientv3.Config{Endpoints: []string{"https://" + m.clientAddr}, TLS: config, Logger: zap.NewNop()}); err != nil {
		return fmt.Errorf("connect to %s: %w", m.name, err)
	}
	return nil
}

func (c *cluster) commandLine(m *member, dataDir string) []string {
	var peers []string
	for _, peer := range c.members {
		peers = append(peers, peer.name+"="+peer.peerURL())
	}
	return []string{
		memberProgram, "--name=" + m.name, "--data-dir=" + dataDir, "--log-level=warn",
		"--listen-client-urls=https://" + m.clientAddr, "--advertise-client-urls=https://" + m.clientAddr,
		"--listen-peer-urls=https://" + m.peerAddr, "--initial-advertise-peer-urls=" + m.peerURL(),
		"--initial-cluster=" + strings.Join(peers, ","),
		"--heartbeat-interval=100", "--election-timeout=1000", // the defaults; without a Pod, tune knows only what is here
		"--client-cert-auth=true", "--trusted-ca-file=ca.crt", "--cert-file=member.crt", "--key-file=member.key",
		"--peer-client-cert-auth=true", "--peer-trusted-ca-file=ca.crt", "--peer-cert-file=member.crt", "--peer-key-file=member.key",
	}
}

// client returns the client of the first member.
func (c *cluster) client() *clientv3.Client { return c.members[0].client }

// follower returns the last member that is not the leader.
func (c *cluster) follower(ctx context.Context) (*member, error) {
	last := c.members[members-1]
	status, err := last.client.Status(ctx, last.client.Endpoints()[0])
	if err != nil {
		return nil, fmt.Errorf("ask %s for the leader: %w", last.name, err)
	}
	if status.Leader == status.Header.MemberId {
		return c.members[members-2], nil
	}
	return last, nil
}

// kill kills all members.
func (c *cluster) kill() {
	for _, m := range c.members {
		if m.client != nil {
			_ = m.client.Close() // it only reports that the client's context has ended
		}
		if m.process != nil {
			m.process.kill()
		}
		m.client, m.process = nil, nil
	}
}

func (c *cluster) close() (err error) {
	c.kill()
	for _, m := range c.members {
		err = errors.Join(err, m.link.close())
	}
	return err
}
