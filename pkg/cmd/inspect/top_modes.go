package inspect

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

func declareTop(s *cli.Session, c *cobra.Command) {
	file := func(l cli.Line) string { file, _ := topPlaceOf(l); return file }
	period := func(l cli.Line) bool { return file(l) == "" && l.Has("since until") }
	archive := func(l cli.Line) bool { _, location := topPlaceOf(l); return location != "" || period(l) }
	backup := func(l cli.Line) bool { return file(l) != "" || archive(l) }
	finds := func(l cli.Line) bool { _, location := topPlaceOf(l); return location == "" && period(l) }
	s.Declare(c, "archive by from-file limit scratch-dir since timeout until", slices.Concat(
		cli.Connecting("for the running etcd", func(l cli.Line) bool { return !backup(l) }),
		[]cli.Mode{
			{Name: "with an archive", On: archive, Uses: "archive-name store-ca etcd identity timeline trusted-writer"},
			{Name: "with a snapshot", On: func(l cli.Line) bool { return file(l) != "" }, Uses: "identity"},
			{On: backup, Uses: "context kubeconfig", Refuses: "n"}, // the remedies get these
			{On: finds, Uses: "endpoints on-node"},                 // they say whether the kubeconfig's agent is meant
			cli.Finding(finds),
		},
		cli.Fetching(file, "helper-image node-root on-node relay"),
	)...)
}

// topPlaceOf returns the file and the archive that a line names. complete reports an argument that is wrong.
func topPlaceOf(l cli.Line) (file, location string) {
	o := options{file: l.Value("from-file"), ArchiveFlags: cli.ArchiveFlags{Location: l.Value("archive")}}
	_, _ = o.takePlace(l.Args)
	return o.file, o.Location
}
