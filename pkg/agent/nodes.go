package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// nodeLimit is how long a step on a node may take. The longest is to copy the program over a slow connection.
const nodeLimit = 15 * time.Minute

// onNodes calls do for all nodes that are ready at once, or for the only one if that is not empty. what begins the
// text of an error, and ends before the node's name.
func (in *Installer) onNodes(ctx context.Context, only, what string, do func(context.Context, Node) error) error {
	ctx, cancel := context.WithTimeout(ctx, nodeLimit)
	defer cancel()
	in.Step("waiting for privileged pods to " + what + " the nodes")
	return errors.Join(node.Each(in.Nodes, func(_ int, n Node) error {
		if !n.Ready || only != "" && n.Name != only {
			return nil
		}
		if err := do(ctx, n); err != nil {
			return fmt.Errorf("%s %s: %w", what, n.Name, err)
		}
		return nil
	})...)
}

var errNoFolder = errors.New("the archive's folder is missing")

// needFolder creates the archive's folder on a node. If the installed agent has used it there, it returns errNoFolder
// instead: its share is not mounted, and a new folder would be on the node's own disk.
func (in *Installer) needFolder(ctx context.Context, p *Plan, node string) error {
	folder, was := p.request.Options.Folder, p.installed.Options()
	script := "umask 077; mkdir -p " + command.Quote(folder)
	if was.Folder == folder && cmp.Or(was.Node, node) == node {
		script = "[ -d " + command.Quote(folder) + " ] || echo missing"
	}
	var out strings.Builder
	err := in.onNodes(ctx, node, "prepare "+folder+" on", func(ctx context.Context, n Node) error { return n.Shell(ctx, script, nil, &out) })
	if strings.Contains(out.String(), "missing") {
		return fmt.Errorf("%w on %s: mount the storage that has %s, or create that folder for a new archive", errNoFolder, node, folder)
	}
	return err
}

// placeFolder ties the agent to one node, unless all nodes that are ready see a file that this node puts into the archive's folder.
func (in *Installer) placeFolder(ctx context.Context, p *Plan, result *Result) error {
	folder := p.request.Options.Folder
	file := path.Join(folder, ".kubectl-etcd-test-"+rand.Text())
	onFirst := func(ctx context.Context, script string) error {
		return in.onNodes(ctx, p.FolderNode, "write to "+folder+" on", func(ctx context.Context, n Node) error { return n.Shell(ctx, script, nil, io.Discard) })
	}
	if err := in.needFolder(ctx, p, p.FolderNode); err != nil {
		return err
	}
	if err := onFirst(ctx, "umask 077; : >"+command.Quote(file)); err != nil {
		return err
	}
	var (
		mu  sync.Mutex
		see []string
	)
	err := in.onNodes(ctx, "", "look at "+folder+" on", func(ctx context.Context, n Node) error {
		var out strings.Builder
		err := n.Shell(ctx, "file="+command.Quote(file)+`; [ -e "$file" ] || sleep 2; if [ -e "$file" ]; then echo shared; fi`, nil, &out)
		mu.Lock()
		defer mu.Unlock()
		if strings.Contains(out.String(), "shared") {
			see = append(see, n.Name)
		}
		return err
	})
	if err := errors.Join(err, onFirst(ctx, "rm -f "+command.Quote(file))); err != nil {
		return err
	}
	if len(see) > 1 && !slices.ContainsFunc(in.Nodes, func(n Node) bool { return n.Ready && !slices.Contains(see, n.Name) }) {
		p.FolderNode = ""
		return nil
	}
	p.request.Options.Node, p.Nodes, p.LeftOut = p.FolderNode, []string{p.FolderNode}, nil
	result.Warnings = append(result.Warnings, warning.Advisory(warning.Cost, "%s is not shared between the control plane nodes, so only %s has an agent: "+
		"the backup stops when that node does", folder, p.FolderNode))
	return nil
}

// pruneProgram deletes the copies of the program from the nodes, except those that agents use, and the newest spare
// others. The agents with the name leaving, as NAMESPACE/NAME, don't count.
func (in *Installer) pruneProgram(ctx context.Context, leaving string, spare int) error {
	sets, err := in.Client.AppsV1().DaemonSets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{LabelSelector: Selector})
	if err != nil {
		return fmt.Errorf("look for other agents: %w", err)
	}
	var used []string
	for _, set := range sets.Items {
		if file := node.ProgramUsedBy(set.Spec.Template.Spec); file != "" && set.Namespace+"/"+set.Name != leaving {
			used = append(used, file)
		}
	}
	return in.onNodes(ctx, "", "remove unused copies of the program from", func(ctx context.Context, n Node) error {
		return node.PrunePrograms(ctx, n.Shell, used, spare)
	})
}
