//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/walk"
)

// benchRecover measures for how long no API server answers while three nodes are restored: by recover, and by the steps
// that restore prints, run without a pause.
func benchRecover(ctx context.Context, plugin string) (err error) {
	c, err := cluster.Up(ctx, cluster.Options{Name: "bench-recover", Nodes: 3, Log: os.Stderr})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Down(context.WithoutCancel(ctx))) }()
	if plugin, err = filepath.Abs(plugin); err != nil {
		return err
	}
	if err := os.Setenv("PATH", filepath.Dir(plugin)+":"+os.Getenv("PATH")); err != nil { // for the steps
		return err
	}
	b, filled := bench{cluster: c, plugin: plugin}, 0
	call := func(stdout io.Writer, args ...string) error {
		cmd := exec.CommandContext(ctx, plugin, args...)
		cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "KUBECONFIG="+c.Kubeconfig()), stdout, os.Stderr
		return cmd.Run()
	}
	for _, mb := range []int{50, 500} {
		file, mib := filepath.Join(c.Dir(), fmt.Sprint(mb, ".db")), mb*1e6>>20
		if err := b.fill(ctx, mib-filled); err != nil {
			return err
		}
		filled = mib
		if _, err := b.byPlugin(ctx, file); err != nil {
			return err
		}
		info, err := os.Stat(file)
		if err != nil {
			return err
		}
		size := fmt.Sprint(info.Size()/1e6, " MB, ")
		if err := timeOutage(ctx, c, size+"recover", func() error { return call(os.Stderr, "recover", file, "--yes") }); err != nil {
			return err
		}
		err = timeOutage(ctx, c, size+"printed steps", func() error {
			var out bytes.Buffer
			if err := call(&out, b.certs("restore", file, "--live", "--out-dir", file+".restored", "-o", "json")...); err != nil {
				return err
			}
			steps, err := walk.Read(&out)
			if err != nil {
				return err
			}
			return walk.Steps(ctx, c, steps, io.Discard)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// timeOutage prints the longest time between two successful reads through the load balancer while do runs.
func timeOutage(ctx context.Context, c *cluster.Cluster, what string, do func() error) error {
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig())
	if err != nil {
		return err
	}
	config.Timeout = time.Second
	client, err := coreclient.NewForConfig(config)
	if err != nil {
		return err
	}
	var (
		reading sync.WaitGroup
		longest time.Duration
	)
	watch, stop := context.WithCancel(ctx)
	began := time.Now()
	reading.Go(func() {
		for last := began; watch.Err() == nil; time.Sleep(200 * time.Millisecond) {
			_, err := client.Namespaces().Get(watch, "default", metav1.GetOptions{})
			if longest = max(longest, time.Since(last)); err == nil {
				last = time.Now()
			}
		}
	})
	err = do()
	took := time.Since(began)
	if err == nil {
		err = c.WaitReady(ctx)
	}
	stop()
	reading.Wait()
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	_, err = fmt.Fprintf(os.Stdout, "%s: %.0f s without an API server, %.0f s in all\n", what, longest.Seconds(), took.Seconds())
	return err
}
