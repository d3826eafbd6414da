package backup

import (
	"fmt"
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// makeTar is the advice of backup for a node whose manifests are not known. The command goes into its %s.
const makeTar = "pack them as root on a control plane node, and add the files elsewhere that the manifests name: %s"

// givenFiles reads --node-files. It returns nil without that flag.
func (o *verifyOptions) givenFiles() ([]rebuild.Candidate, error) {
	if o.nodeFiles == "" {
		return nil, nil
	}
	file, err := os.Open(o.nodeFiles)
	if err != nil {
		return nil, fmt.Errorf("read --node-files: %w", err)
	}
	defer file.Close() //nolint:errcheck // only read
	plain, err := o.Decrypted(o.ArchiveFlags, file)
	if err != nil {
		return nil, err
	}
	set, err := nodefiles.ReadTar(plain)
	if err != nil {
		return nil, command.WithHint(fmt.Errorf("read --node-files %s: %w", o.nodeFiles, err), makeTar, saveForPods("", nil).Command)
	}
	return rebuild.GivenFiles(o.nodeFiles, set), nil
}

var storeNodeFiles = command.New(command.Kubernetes, "agent", "install", "--store-node-files")

func (o *verifyOptions) viewRebuild(s *render.Screen, c *verify.Rebuild) {
	if c == nil {
		return
	}
	s.Line()
	headline := func(word string, tone render.Tone, text string) {
		s.Say(2, s.State(word, tone), render.Cell{Text: ": " + text, Tone: render.Strong})
	}
	var fix command.Text
	damaged := c.Stored != nil && len(c.Stored.Damaged) > 0
	switch {
	case c.Possible && damaged:
		headline("damaged", render.Bad, "some node files, but a rebuild is possible with others")
	case c.Possible && len(c.Fit.Caveats) > 0:
		headline("warning", render.Warn, "a rebuild is possible, but check these points")
	case c.Possible:
		headline("ok", render.Good, "a rebuild is possible")
	case c.State == verify.RebuildNoFiles && c.Keep != "":
		cli.ViewFact(s, "note", "%s", c.Keep)
	case c.State == verify.RebuildNoFiles:
		headline("etcd only", render.Warn, "this backup can't rebuild the cluster if its machines are lost")
		fix = viewNoFiles(s, c)
	case c.State == verify.RebuildImpossible:
		headline("no rebuild", render.Bad, "this backup can't rebuild the cluster with these node files")
		s.Item(c.Why.Origin.String()+": "+c.Why.Problem, render.Bad)
		fix = fixForMisfit(c)
	case damaged:
		headline("damaged", render.Bad, etcd.Count(len(c.Stored.Damaged), "set")+" of node files")
	case c.Unread != nil:
		headline("not checked", render.Warn, "whether a rebuild is possible: the newest data can't be read")
	case c.Why != nil:
		headline("not checked", render.Warn, "whether a rebuild is possible: your keys don't open the node files")
		fix = command.Textf("%s", c.Why.Next)
	default:
		headline("not checked", render.Dim, "whether a rebuild is possible; --deep checks that")
	}
	if c.Possible {
		viewFit(s, c.Fit)
	}
	if c.Stored != nil {
		viewInventory(s, c.Stored, c.Why)
	}
	if damaged && fix.IsZero() {
		fix = command.Textf("restore the damaged objects from a copy of the store, or delete them; then see that each node has stored its files: %s", command.New(command.Kubernetes, "agent", "status"))
	}
	cli.ViewFix(s, fix.With(o.HintFlags))
}

// fixForMisfit is the next step if no files fit. The files of a cluster that still runs can be stored again.
func fixForMisfit(c *verify.Rebuild) command.Text {
	if c.Given || c.NoFilesWouldFit() {
		return command.Textf("%s", c.Why.Next)
	}
	return command.Textf("%s; if the cluster runs, correct the nodes' files, and see that the agents store them: %s", c.Why.Next, command.New(command.Kubernetes, "agent", "status"))
}

func viewNoFiles(s *render.Screen, c *verify.Rebuild) (fix command.Text) {
	cli.ViewFact(s, "missing", "the nodes' files: the CA and the service account key, without which no worker or token is accepted")
	switch {
	case c.Fit == nil:
		cli.ViewFact(s, "encrypted", "Secrets that are encrypted at rest, if there are any, would be lost")
	case c.Fit.Encrypted > 0:
		cli.ViewFact(s, "encrypted", "%s would be lost: the keys for Secrets that are encrypted at rest are only on the nodes", etcd.Count(c.Fit.Encrypted, "object"))
	}
	if c.Snapshot {
		return command.Textf("keep the node files in a secret place, and check them with --node-files; "+makeTar, render.Whole(saveForPods("", nil).Command))
	}
	return command.Textf("check your own tar file of /etc/kubernetes with --node-files, or, with kubeadm, let the agents store the files: %s", storeNodeFiles)
}

func viewFit(s *render.Screen, fit *rebuild.Fit) {
	for _, caveat := range fit.Caveats {
		s.Item(caveat, render.Warn)
	}
	cli.ViewFact(s, "files", "%s, with the key of the backup's CA", fit.Chosen)
	switch {
	case len(fit.Plugins) > 0:
		cli.ViewFact(s, "encrypted", "%s; those of a KMS plugin were not decrypted", etcd.Count(fit.Encrypted, "object"))
	case fit.Encrypted > 0:
		cli.ViewFact(s, "encrypted", "%s, all decrypted with the keys in these files", etcd.Count(fit.Encrypted, "object"))
	}
	if len(fit.Rejected) > 0 {
		cli.ViewFact(s, "skipped", "%s, such as %s: %s", etcd.Count(len(fit.Rejected), "newer set"), fit.Rejected[0].Origin, fit.Rejected[0].Problem)
	}
}

// viewInventory leaves out the damage that was already given as the reason why.
func viewInventory(s *render.Screen, stored *rebuild.Inventory, why *rebuild.Rejection) {
	for _, damaged := range stored.Damaged {
		if why == nil || why.Origin != damaged.Origin {
			s.Item(damaged.Origin.String()+": "+damaged.Problem, render.Bad)
		}
	}
	how := fmt.Sprintf("%d decrypted and read", stored.Opened)
	if stored.Sealed > 0 {
		how += fmt.Sprintf(", %d not decrypted", stored.Sealed)
	}
	cli.ViewFact(s, "stored", "%s of node files, from %s; %s", etcd.Count(stored.Sets, "set"), strings.Join(stored.Nodes, ", "), how)
}
