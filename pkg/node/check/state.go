package check

import (
	"context"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// State is what a node shows about its etcd. What could not be read causes no fault.
type State struct {
	discover.LocalCluster
	// Live means that this program runs on the node. Otherwise only its disk is mounted here.
	Live bool

	Data Data
	// Elsewhere is another directory with a member's data. It is looked for also if Data is there.
	Elsewhere Data
	Disk      *Disk
	Log       *Exit // why etcd last ended
	Run       Run
	// Founded is a time by which the node's cluster existed. It is in the future while kubeadm init may still be running.
	Founded time.Time

	Process      Process
	Kernel       Kernel
	WaitsForDisk bool
	NoKubelet    bool
	NoService    bool     // the service that starts etcd does not run; never so for kubeadm
	LostAddress  string   // an address that etcd has to listen on, and that the node doesn't have
	Addresses    []string // those that the node has, without loopback
	Certificates []Certificate
	Trusts       []Trust
	Unmounted    []FileFlag
	Rival        string     // a second manifest for etcd's pod
	APIServer    *APIServer // nil if none on this node uses this etcd
	NoAPIServer  bool       // kubeadm's manifest for it is missing, and that of the scheduler is not
	Unread       []string   // the files that could not be checked, each with the reason
	History      *History   // nil unless it was asked for
}

// Process is etcd's process.
type Process struct {
	PID     int  // 0 if there is none
	Stopped bool // by a signal
}

// Read collects the state of the node whose disk is at root. timeout limits each connection.
func Read(ctx context.Context, root string, c discover.LocalCluster, timeout time.Duration) *State {
	s := &State{LocalCluster: c, Live: filepath.Clean(root) == "/"}
	pod := c.Pods[0]
	s.Data = readData(ctx, c.DataDir, pod, root)
	if system := s.system(); !system.Known() || system.Plain() && c.Name == "main" { // the others choose the directory themselves
		s.Elsewhere = dataElsewhere(ctx, root, c.DataDir)
	}
	s.Disk = readDisk(c.DataDir)
	s.Log, s.Run = readLogs(root, pod)
	s.APIServer = s.readAPIServer(root)
	s.Founded = readFounded(root, s)
	s.readCertificates(root)
	if !s.Live {
		return s
	}
	var runs bool
	if s.system().Known() {
		s.Process, runs = readService("/proc", s.system(), pod.Settings)
		s.NoService = !runs && !listens(ctx, hostOf(c.URL), timeout) // a container may hide the process
	} else {
		s.Process, runs = readProcesses(pod.Settings["data-dir"].Value)
		s.NoKubelet = !runs && !listens(ctx, kubeletAddress, timeout)
	}
	s.Addresses, s.LostAddress = readAddresses(pod.Settings)
	s.WaitsForDisk, s.Rival = waitsForDisk(s.Process.PID), readRival(s.Manifest)
	s.Kernel = s.readKernel()
	s.readAPIProcess()
	if defragments(s.Process.PID) {
		s.Data.Leftover, s.WaitsForDisk = 0, false
	}
	return s
}

// defragments reports whether a process has the temporary file of a defragmentation open.
func defragments(pid int) bool {
	files, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/fd/*") // the pattern is valid
	return slices.ContainsFunc(files, func(file string) bool {
		target, _ := os.Readlink(file) // it may have been closed
		return strings.HasPrefix(filepath.Base(target), "db.tmp")
	})
}

// kubeletAddress is the default address of the kubelet's /healthz.
const kubeletAddress = "127.0.0.1:10248"

func listens(ctx context.Context, address string, timeout time.Duration) bool {
	conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

// readProcesses returns the etcd with this --data-dir, and whether a kubelet runs.
func readProcesses(dataDir string) (etcd Process, kubelet bool) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, file := range files {
		line, _ := os.ReadFile(file) // the process may have exited
		argv := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		switch filepath.Base(argv[0]) {
		case "kubelet":
			kubelet = true
		case "etcd":
			if discover.EtcdFlags(argv)["data-dir"] != dataDir {
				continue
			}
			etcd.PID, _ = strconv.Atoi(filepath.Base(filepath.Dir(file)))
			etcd.Stopped = discover.ProcessStopped(filepath.Dir(file))
		}
	}
	return etcd, kubelet
}

// readAddresses returns the node's addresses, and one that is missing among them although etcd listens on it.
func readAddresses(settings discover.Settings) (own []string, lost string) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, ""
	}
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
			own = append(own, prefix.Addr().String())
		}
	}
	for _, flag := range []string{"listen-peer-urls", "listen-client-urls", "listen-metrics-urls"} {
		for _, host := range hostsOf(strings.Split(settings[flag].Value, ",")) {
			if ip, err := netip.ParseAddr(host); err == nil && ip.IsGlobalUnicast() && !slices.Contains(own, ip.Unmap().String()) {
				return own, host
			}
		}
	}
	return own, ""
}

// hostOf returns HOST:PORT of a URL.
func hostOf(text string) string {
	_, host, _ := strings.Cut(text, "://")
	return host
}

func hostsOf(urls []string) (hosts []string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && u.Hostname() != "" {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}
