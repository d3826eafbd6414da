package backup

import (
	"fmt"
	"os"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// makeTar is the advice of backup for a node whose manifests are not known.
const makeTar = "pack them as root on a control plane node, and add the files elsewhere that the manifests name"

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
		return nil, command.WithHint(fmt.Errorf("read --node-files %s: %w", o.nodeFiles, err), makeTar+": %s", saveForPods("", nil).Command)
	}
	return rebuild.GivenFiles(o.nodeFiles, set), nil
}

var storeNodeFiles = command.New(command.Kubernetes, "agent", "install", "--store-node-files")

// rebuildState says whether a rebuild is possible. It is zero if that is no question.
func rebuildState(c *verify.Rebuild) state {
	switch {
	case c == nil:
		return state{}
	case c.Possible && hasDamagedFiles(c):
		return state{render.Bad, "damaged", "some node files, but a rebuild is possible with others"}
	case c.Possible && len(c.Fit.Caveats) > 0:
		return state{render.Warn, "warning", "a rebuild is possible, but check these points"}
	case c.Possible:
		return state{render.Good, "ok", "a rebuild is possible"}
	case c.State == verify.RebuildNoFiles && c.Keep != "":
		return state{render.Dim, "note", c.Keep}
	case c.State == verify.RebuildNoFiles, !c.Given && c.NoFilesWouldFit() && !hasDamagedFiles(c):
		return state{render.Warn, "etcd only", "this backup can't rebuild the cluster if its machines are lost"}
	case c.State == verify.RebuildImpossible && hasDamagedFiles(c):
		return state{render.Bad, "damaged", "some node files, and no others can rebuild the cluster"}
	case c.State == verify.RebuildImpossible:
		return state{render.Bad, "no rebuild", "this backup can't rebuild the cluster with these node files"}
	case hasDamagedFiles(c):
		return state{render.Bad, "damaged", etcd.Count(len(c.Stored.Damaged), "set") + " of node files"}
	case c.Unread != nil:
		return state{render.Warn, "not checked", "whether a rebuild is possible: the newest data can't be read"}
	case c.Why != nil:
		return state{render.Warn, "not checked", "whether a rebuild is possible: your keys don't open the node files"}
	}
	return state{render.Dim, "not checked", "whether a rebuild is possible; --deep checks that"}
}

func hasDamagedFiles(c *verify.Rebuild) bool { return c.Stored != nil && len(c.Stored.Damaged) > 0 }

// viewRebuild shows whether a rebuild is possible, why not, and the next step. c may be nil.
func viewRebuild(s *render.Screen, c *verify.Rebuild, code verdict.Code, flags command.Flags) {
	if c == nil {
		return
	}
	switch st := rebuildState(c); st.tone {
	case render.Dim:
		s.Finding(st.tone, st.word, st.text)
	case render.Good:
		s.Result(st.tone, okOr("checked", code), st.text)
	default:
		s.Result(st.tone, st.word, st.text)
	}
	var fix command.Text
	switch {
	case c.Possible:
		viewFit(s, c.Fit)
	case c.State == verify.RebuildNoFiles:
		if c.Keep == "" {
			viewNoFiles(s, c, flags)
		}
	case c.State == verify.RebuildImpossible:
		s.Item(c.Why.Origin.String()+": "+c.Why.Problem, render.Bad)
		fix = fixForMisfit(c)
	case hasDamagedFiles(c), c.Unread != nil:
	case c.Why != nil:
		fix = command.Textf("%s", c.Why.Next)
	}
	if c.Stored != nil {
		viewInventory(s, c.Stored, c.Why)
	}
	if hasDamagedFiles(c) && fix.IsZero() {
		fix = command.Textf("restore the damaged objects from a copy of the store, or delete them; then see that each node has stored its files: %s",
			command.New(command.Kubernetes, "agent", "status"))
	}
	cli.ViewFix(s, fix.With(flags))
}

// fixForMisfit is the next step if no files fit. The files of a cluster that still runs can be stored again.
func fixForMisfit(c *verify.Rebuild) command.Text {
	if c.Given || c.NoFilesWouldFit() {
		return command.Textf("%s", c.Why.Next)
	}
	return command.Textf("%s; if the cluster runs, correct the nodes' files, and see that the agents store them: %s", c.Why.Next, command.New(command.Kubernetes, "agent", "status"))
}

func viewNoFiles(s *render.Screen, c *verify.Rebuild, flags command.Flags) {
	s.Note("It lacks the nodes' keys, without which no worker or token is accepted.", render.Plain)
	switch {
	case c.Fit == nil:
		s.Note("Secrets that are encrypted at rest, if there are any, would be lost.", render.Plain)
	case c.Fit.Encrypted > 0:
		s.Note(etcd.Count(c.Fit.Encrypted, "object")+" would be lost: only the nodes have the keys for encryption at rest.", render.Plain)
	}
	if c.Fit != nil && c.Fit.Unrecognised {
		s.Next("Fix", "it has no sign of kubeadm, so see your distribution's manual for the keys and settings to keep")
		return
	}
	if !c.Snapshot {
		cli.ViewFix(s, command.Textf("check your own tar file of /etc/kubernetes with --node-files, or, with kubeadm, let the agents store the files: %s",
			storeNodeFiles).With(flags))
		return
	}
	s.Next("Fix", "keep the node files in a secret place, and check them with --node-files; "+makeTar+":")
	s.Command(saveForPods("", nil).Command)
}

func viewFit(s *render.Screen, fit *rebuild.Fit) {
	for _, caveat := range fit.Caveats {
		s.Item(caveat, render.Warn)
	}
	if s.Wide {
		s.Note(fmt.Sprintf("files: %s, with the key of the backup's CA", fit.Chosen), render.Plain)
	}
	switch encrypted := s.Count(int64(fit.Encrypted), "object") + " encrypted at rest"; {
	case len(fit.Plugins) > 0:
		s.Note(encrypted+"; those of a KMS plugin were not decrypted", render.Plain)
	case fit.Encrypted > 0:
		s.Note(encrypted+", all decrypted with the node files", render.Plain)
	}
	if len(fit.Rejected) > 0 {
		first := fit.Rejected[0]
		s.Note(fmt.Sprintf("skipped %s, such as %s: %s", etcd.Count(len(fit.Rejected), "newer set"), first.Origin, first.Problem), render.Plain)
	}
}

// viewInventory leaves out the damage that was already given as the reason why.
func viewInventory(s *render.Screen, stored *rebuild.Inventory, why *rebuild.Rejection) {
	for _, damaged := range stored.Damaged {
		if why == nil || why.Origin != damaged.Origin {
			s.Item(damaged.Origin.String()+": "+damaged.Problem, render.Bad)
		}
	}
	if !s.Wide {
		return
	}
	how := fmt.Sprintf("%d decrypted and read", stored.Opened)
	if stored.Sealed > 0 {
		how += fmt.Sprintf(", %d not decrypted", stored.Sealed)
	}
	s.Note(fmt.Sprintf("stored: %s of node files, from %s; %s", etcd.Count(stored.Sets, "set"), strings.Join(stored.Nodes, ", "), how), render.Plain)
}
