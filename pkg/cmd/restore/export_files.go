package restore

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// exportedFiles is the result of export --node-files-out.
type exportedFiles struct {
	Path      string               `json:"path"`
	Node      string               `json:"node"`
	Stored    time.Time            `json:"stored"`
	Object    string               `json:"object"`
	Removed   time.Time            `json:"removed,omitzero"` // when the object was deleted or overwritten, if this is its old version
	Files     []string             `json:"files"`
	Size      int64                `json:"size"` // of the files, in bytes
	LeftOut   []nodefiles.Omission `json:"leftOut,omitempty"`
	Origin    store.Origin         `json:"origin"`
	Encrypted bool                 `json:"encrypted,omitempty"`
	Warnings  []warning.Warning    `json:"warnings,omitempty"`
}

// filesMoment checks the flags of export --node-files-out, and returns the time of --at; zero for the newest.
func (o *exportOptions) filesMoment() (time.Time, error) {
	switch {
	case o.tar == "-":
		return time.Time{}, cli.RunThis(cli.Usagef("--node-files-out can't write to standard output: name a file"), rerun.Set("--node-files-out", rerun.File))
	case o.file != "":
		return time.Time{}, cli.Usagef("-f and --node-files-out can't be combined: export one after the other").Hints(
			command.Textf("the snapshot: %s", rerun.Without("--node-files-out", "--node")),
			command.Textf("the node's files: %s", rerun.Without("--file")))
	case o.bump != 0:
		return time.Time{}, cli.AgainWithout(cli.Usagef("a node's files have no revision to raise"), "--bump-revision")
	case o.toRevision != 0:
		return time.Time{}, cli.RunThis(cli.Usagef("a node's files have no revision: choose them by time"), rerun.Set("--at", rerun.Moment).Without("--to-revision"))
	}
	moment, err := o.parseMoment(o.Session, o.now())
	return moment.Time(), err
}

func (o *exportOptions) exportFiles(ctx context.Context) (err error) {
	at, err := o.filesMoment()
	if err != nil {
		return err
	}
	if err := o.admit(o.tar); err != nil {
		return err
	}
	file, err := durable.Create(o.tar, false)
	if err != nil {
		return command.WithHint(err, "nothing was written; choose another file: %s", rerun.Set("--node-files-out", rerun.File))
	}
	defer file.Discard()
	spec := o.SourceSpec(o.ArchiveFlags, o.etcd)
	if err := o.FindArchive(ctx, &spec); err != nil {
		return err
	}
	a, err := source.OpenArchive(ctx, spec)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	versions, err := o.versions(ctx, a.Archive, at)
	if err != nil {
		return err
	}
	set, from, passed, err := nodefiles.OpenFirst(ctx, versions)
	if errors.Is(err, store.ErrSealed) {
		return command.WithHint(err, "pass the private key for the node files, which may be another than the archive's: %s", rerun.Set("--identity", rerun.File))
	}
	if err != nil {
		return err
	}
	compress := strings.HasSuffix(strings.TrimSuffix(o.tar, ".age"), "gz")
	if err := o.commit(ctx, file, func(w io.Writer) error { return writeTar(w, set, compress) }); err != nil {
		return command.WithHint(err, "nothing was written; choose another file: %s", rerun.Set("--node-files-out", rerun.File))
	}
	r := exportedFiles{Path: o.tar, Node: from.Node, Stored: nodefiles.When(from.Stored), Object: from.String(), Size: set.Size(), LeftOut: set.LeftOut}
	r.Removed, r.Origin, r.Encrypted = from.Removed, a.Origin(), o.encrypts()
	for _, f := range set.Files {
		r.Files = append(r.Files, f.Path)
	}
	if len(passed) > 0 {
		r.Warnings = append(r.Warnings, warning.Shortfall("skipped %s: %v", etcd.Count(len(passed), "newer version"), passed[0]))
	}
	for _, lacking := range set.Lacks() {
		r.Warnings = append(r.Warnings, warning.Advisory(warning.Next, "a rebuild also needs %s", lacking.String()))
	}
	return o.Print(render.Object{Kind: "NodeFiles", Name: filepath.Base(o.tar), Value: r}, func(s *render.Screen) {
		s.Header(a.Location())
		r.view(s)
	})
}

// versions returns those that the flags may mean, in the order in which a rebuild tries them. There is at least one.
func (o *exportOptions) versions(ctx context.Context, a *store.Archive, at time.Time) ([]nodefiles.Offer, error) {
	offers, err := nodefiles.ListOffers(ctx, a)
	if err != nil {
		return nil, err
	}
	all := offers.All
	var nodes []string
	for _, s := range all {
		nodes = append(nodes, s.Node)
	}
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	switch {
	case len(all) == 0:
		turnOn := command.Textf("only agents store them; while the cluster runs, turn that on: %s",
			command.New(command.Kubernetes, "agent", "install", "--store-node-files"))
		return nil, command.WithHints(fmt.Errorf("archive %s has no node files", command.Quote(a.Location())), append(waysToOldFiles(offers.Unlisted), turnOn)...)
	case o.node != "" && !slices.Contains(nodes, o.node):
		return nil, cli.RunThis(cli.Usagef("--node: the archive has no files of %q; use one of %s", o.node, strings.Join(nodes, ", ")), rerun.Set("--node", rerun.Node))
	}
	when := func(s nodefiles.Offer) time.Time { return nodefiles.When(s.Stored) }
	all = slices.DeleteFunc(all, func(s nodefiles.Offer) bool { return o.node != "" && s.Node != o.node })
	oldest := when(slices.MinFunc(all, func(a, b nodefiles.Offer) int { return when(a).Compare(when(b)) }))
	all = slices.DeleteFunc(all, func(s nodefiles.Offer) bool { return !at.IsZero() && when(s).After(at) })
	if len(all) == 0 {
		return nil, command.WithHint(fmt.Errorf("the oldest node files were stored later than --at, at %s", render.Time(oldest)),
			"choose a later time: %s", rerun.Set("--at", rerun.Moment))
	}
	return all, nil
}

func writeTar(w io.Writer, set *nodefiles.Set, compress bool) error {
	if !compress {
		return set.WriteTar(w)
	}
	packed := gzip.NewWriter(w)
	return errors.Join(set.WriteTar(packed), packed.Close())
}

func (r exportedFiles) view(s *render.Screen) {
	s.Fact("stored", whenAgo(s, r.Stored))
	if !r.Removed.IsZero() {
		s.Fact("from", "an old version in the bucket; deleted or overwritten at "+whenAgo(s, r.Removed))
	}
	s.Fact("contains", etcd.Count(len(r.Files), "file")+", "+render.Bytes(r.Size))
	for _, o := range r.LeftOut {
		if !o.Irreplaceable {
			s.Fact("left out", o.String())
		}
	}
	cli.ViewWarnings(s, r.Warnings)
	s.Gap()
	if written := "the files of " + r.Node + " in " + r.Path; len(r.Warnings) > 0 {
		s.Result(render.Warn, "warning", written)
	} else {
		s.Result(render.Good, "ok", written)
	}
	if r.Encrypted {
		s.Note("the tar is encrypted: --node-files reads it with --identity, and so does age -d", render.Plain)
		return
	}
	s.Note("the tar is not encrypted, and its keys give full access to the cluster", render.Plain)
}
