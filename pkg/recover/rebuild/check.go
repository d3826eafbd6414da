package rebuild

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// The kinds of obstacles that only a rebuild has. None can be overruled.
const (
	inUseKind = "in-use"
	fileKind  = "file"
)

// findings are what a machine says about an order.
type findings struct {
	Obstacles []nodecheck.Obstacle
	// Kept are files that the control plane doesn't need, and that are not written because the machine has others.
	Kept     []string
	Warnings []warning.Warning

	member string
}

func (f *findings) add(kind nodecheck.ObstacleKind, problem, fix string) {
	f.Obstacles = append(f.Obstacles, nodecheck.Obstacle{Kind: kind, Member: f.member, Problem: problem, Fix: fix})
}

// check changes nothing.
func (s site) check(ctx context.Context, o order) (findings, error) {
	st, err := s.state()
	if err != nil {
		return findings{}, err
	}
	f := s.checkDisk(o, st)
	if slices.ContainsFunc(f.Obstacles, func(o nodecheck.Obstacle) bool { return o.Kind == inUseKind }) { // that explains the rest
		return f, nil
	}
	for _, port := range o.Ports {
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", net.JoinHostPort(o.Record.Plan.Address, strconv.Itoa(port)))
		if err == nil {
			_ = listener.Close() // nothing has connected
		}
		if errno.Is(err, syscall.EADDRINUSE) {
			f.add(inUseKind, fmt.Sprintf("another program has TCP port %d", port), "stop it; to see which it is: ss -ltnp sport = :"+strconv.Itoa(port))
		}
	}
	f.Obstacles = append(f.Obstacles, survivors(ctx, o)...)
	f.Warnings = warningsOfName(ctx, o.Record.Plan, net.DefaultResolver.LookupHost)
	return f, nil
}

// warningsOfName warns if the machine can't resolve the endpoint. The old nodes may have had it in /etc/hosts.
func warningsOfName(ctx context.Context, p Plan, lookUp func(context.Context, string) ([]string, error)) []warning.Warning {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, handshakeLimit))
	defer cancel()
	host, _, _ := net.SplitHostPort(p.Endpoint.Address) // chooseIdentity has joined it
	if _, err := lookUp(ctx, host); err == nil {
		return nil
	}
	return []warning.Warning{warning.Advisory(warning.Next, "the machine could not resolve %s, which its kube-proxy needs; unless DNS is to have that name, "+
		"write \"%s %[1]s\" into /etc/hosts there and on every other node", host, cmp.Or(p.Endpoint.Virtual, p.Address))}
}

func (s site) checkDisk(o order, st state) findings {
	f := findings{member: o.Record.Plan.Node}
	if st.stage != Bare {
		f.add(inUseKind, "another command has begun a rebuild meanwhile", "let that go on")
		return f
	}
	if s.checkUnused(o, st.attempt, &f); f.Obstacles != nil {
		return f
	}
	for _, path := range []string{recordFile, journalFile} {
		if link := s.detour(path); link != "" {
			f.add(fileKind, link+" is a link, or no folder", "move it away")
			return f
		}
	}
	for _, wanted := range o.Files {
		switch link := s.detour(wanted.Path); {
		case s.holds(wanted), link == "" && (!s.has(wanted.Path) || s.ours(st.attempt, wanted.Path)):
		case !wanted.Needed:
			f.Kept = append(f.Kept, wanted.Path)
		case link != "":
			f.add(fileKind, fmt.Sprintf("%s can't be written, because %s is a link, or no folder", wanted.Path, link), "replace "+link+" with a folder, or move it away")
		default:
			f.add(fileKind, wanted.Path+" differs from that file in the backup",
				"keep it under another name: "+command.Join([]string{"mv", wanted.Path, wanted.Path + ".before-rebuild"}))
		}
	}
	for _, path := range o.Required {
		if !s.has(path) {
			f.add(fileKind, "the control plane needs "+path+", which a rebuild doesn't write", "put that file in place")
		}
	}
	for _, needed := range o.ForKubelet {
		if !s.has(needed.Value) {
			f.add(fileKind, fmt.Sprintf("the kubelet would refuse to work without %s, which its %s names", needed.Value, needed.Name), fixForKubelet(needed))
		}
	}
	if err := restore.CheckFree("the new data", 2*o.Size, restore.WorkDir(s.at(o.DataDir))); err != nil {
		f.add(nodecheck.SpaceKind, err.Error(), "free some space on the disk of "+o.DataDir)
	}
	return f
}

// checkUnused finds what shows that the machine is, or was, a node.
func (s site) checkUnused(o order, attempt *record, f *findings) {
	reset := "if nothing on it is needed any more, empty it: kubeadm reset"
	if dir := path.Dir(o.Record.Authority.Path); dir != nodecheck.Kubernetes+"/pki" { // kubeadm can't ask the cluster for it
		reset += " --cert-dir " + command.Quote(dir)
	}
	var strangers []string
	manifests := s.list(manifestsDir)
	for _, name := range manifests {
		pod, err := discover.ReadStaticPod(s.at(name))
		switch {
		case slices.Contains(manifestFiles(), name), err == nil && discover.StaticContainer(pod) != nil:
			f.add(inUseKind, "it has the manifest "+name+", so it is a control plane node", "if its keys and manifests are intact, leave out --rebuild\nor, "+reset)
			return
		case !slices.Contains(o.Record.Plan.StaticPods, path.Base(name)): // the user may have put the old node's in place
			strangers = append(strangers, name)
		}
	}
	if strangers != nil {
		f.add(inUseKind, "it has manifests that the old node didn't have: "+strings.Join(strangers, ", "), "move them out of that folder until the rebuild has ended")
	}
	logs, _ := filepath.Glob(filepath.Join(s.at(o.LogDir), "*.wal")) // kubeadm's folders have no wildcards in their names
	if member := path.Join(o.DataDir, "member"); s.list(member) != nil {
		f.add(inUseKind, "it has etcd's data in "+member, "save that data, which may be newer than the backup: "+command.Join([]string{"mv", member, member + ".before-rebuild"}))
	}
	if o.LogDir != "" && logs != nil {
		f.add(inUseKind, "it has etcd's log in "+o.LogDir, "move the files in that folder away")
	}
	for _, name := range append(slices.Clone(o.Record.Made), kubeletCertificate) {
		if s.has(name) && attempt == nil {
			f.add(inUseKind, "it has "+name+", so it is or was a node of a cluster", reset)
			return
		}
	}
}

// list returns the paths in a folder, without hidden ones, which the kubelet ignores too.
func (s site) list(dir string) (paths []string) {
	entries, _ := os.ReadDir(s.at(dir)) // a folder that doesn't exist is empty
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), ".") {
			paths = append(paths, path.Join(dir, entry.Name()))
		}
	}
	return paths
}

// ours reports whether a file is as an attempt has created it. attempt may be nil.
func (s site) ours(attempt *record, path string) bool {
	return attempt != nil && slices.ContainsFunc(attempt.Created, func(f file) bool { return f.Path == path && s.holds(f) })
}

// detour returns the part of a path that is a link, or a file in place of a folder. Some systems have links for
// /etc/kubernetes, and for top folders such as /opt: those are allowed, unless they lead to a place of the system.
func (s site) detour(file string) string {
	part := file
	for ; part != nodecheck.Kubernetes && path.Dir(part) != "/"; part = path.Dir(part) {
		if info, err := os.Lstat(s.at(part)); err == nil && (info.Mode()&fs.ModeSymlink != 0 || part != file && !info.IsDir()) {
			return part
		}
	}
	target, err := filepath.EvalSymlinks(s.at(part))
	if target = path.Join("/", strings.TrimPrefix(target, s.root)); err == nil && target != part && systemPlace.MatchString(target+strings.TrimPrefix(file, part)) {
		return part
	}
	return ""
}

// survivors finds what still runs of the old control plane. Workers would be split between two clusters.
func survivors(ctx context.Context, o order) (found []nodecheck.Obstacle) {
	var (
		plan    = o.Record.Plan
		asking  sync.WaitGroup
		answers recover.PeerAnswers
		others  []recover.OtherMember
	)
	for _, m := range o.Members {
		others = append(others, recover.OtherMember{ListedMember: m})
	}
	asking.Go(func() {
		answers = recover.AskPeersWith(ctx, &tls.Config{RootCAs: pool(o.EtcdCA)}, recover.PeerURLs(others, nodecheck.OwnAddresses())...)
	})
	_, noAPIServer := handshake(ctx, plan.Endpoint.Address, &tls.Config{RootCAs: pool(o.CA), ServerName: "kubernetes"})
	asking.Wait()
	const fix = "stop the old control plane for good, or switch the machine off\nor, to recover the cluster on the machines that are left, name those in --ssh, and leave out --rebuild"
	for _, m := range o.Members {
		if i := slices.IndexFunc(m.PeerURLs, func(peer string) bool { return answers[peer].Reply == recover.PeerRuns }); i >= 0 {
			found = append(found, nodecheck.Obstacle{Kind: nodecheck.LostKind, Member: m.Label(), Problem: "its etcd still answers at " + m.PeerURLs[i], Fix: fix})
		}
	}
	if found == nil && noAPIServer == nil {
		found = append(found, nodecheck.Obstacle{Kind: nodecheck.LostKind, Member: plan.Endpoint.Address,
			Problem: "an API server of this cluster still answers there", Fix: fix})
	}
	return found
}

func pool(authority []byte) *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return roots
}

// handshakeLimit is how long an endpoint may take. The kernel tries three times to connect in that time.
const handshakeLimit = 4 * time.Second

// handshake returns the certificate of a server.
func handshake(ctx context.Context, address string, config *tls.Config) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, handshakeLimit))
	defer cancel()
	plain, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer plain.Close() //nolint:errcheck // no request is sent
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return conn.ConnectionState().PeerCertificates[0], nil
}
