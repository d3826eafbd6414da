package cmd

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// sourceSpec turns the archive flags and their variables into a source. etcd is the value of --etcd.
func (s *session) sourceSpec(f archiveFlags, etcd string) source.Spec {
	named := f.location != ""
	f.take(s.getenv)
	archive := f.archive()
	archive.Default, archive.Etcd, archive.Passphrase = !named, etcd, s.askPassphrase
	return source.Spec{
		Archive: archive, Scratch: f.scratchDir,
		Notice: func(text command.Text) { s.notice("%s", text.With(s.hintFlags)) },
	}
}

// openListing opens an archive for a command that reads only names and metadata, and so needs no private key.
func (s *session) openListing(ctx context.Context, f archiveFlags, etcd string) (*source.Opened, error) {
	spec := s.sourceSpec(f, etcd)
	spec.Archive.Identities = nil
	return source.OpenArchive(ctx, spec)
}

// archive returns the archive that the flags describe.
func (f *archiveFlags) archive() source.Archive {
	return source.Archive{
		Location: f.location, Name: f.archiveName, Timeline: store.TimelineID(f.timeline),
		CAFile: f.caFile, Identities: f.identities, Trusted: f.trusted,
	}
}

// archiveArgs returns the flags that make another command read the same archive.
func archiveArgs(a source.Archive) (argv []string) {
	for _, one := range []struct {
		flag   string
		values []string
	}{
		{"--archive", []string{a.Location}}, {"--archive-name", []string{a.Name}}, {"--timeline", []string{string(a.Timeline)}},
		{"--ca-file", []string{a.CAFile}}, {"--identity", a.Identities}, {"--trusted-writer", a.Trusted},
	} {
		for _, value := range one.values {
			if value != "" {
				argv = append(argv, one.flag, value)
			}
		}
	}
	return argv
}

// addEtcd adds the running etcd to a source. If an archive is read in its place, spec and the hints name that one from
// then on.
func (s *session) addEtcd(spec *source.Spec, c *connect.Cluster, live past.Source) {
	spec.Etcd = &source.Etcd{Source: live}
	if ownEtcd(c) {
		spec.Etcd.Agent = &source.Agent{Client: c.Kubernetes.Client.CoreV1(), Etcd: c.Name, Getenv: s.getenv, Timeout: connect.APITimeout, Log: s.log}
	}
	spec.OnFallback = func(a source.Archive) {
		if a.Location != spec.Archive.Location { // the agent's
			s.hintFlags.Archive = archiveArgs(source.Archive{Location: a.Location, Name: a.Name, CAFile: a.CAFile})
		}
		spec.Archive = a
	}
}

// momentFlag parses the value of a flag that takes a moment. Without a value, it returns the zero Moment.
func momentFlag(flag, text string, now time.Time) (source.Moment, error) {
	if text == "" {
		return source.Moment{}, nil
	}
	m, err := source.ParseMoment(text, now)
	if err != nil {
		return m, badMoment(err, flag)
	}
	return m, nil
}

// earlierFlag is momentFlag for a moment that must be in the past.
func earlierFlag(flag, text string, now time.Time) (source.Moment, error) {
	m, err := momentFlag(flag, text, now)
	if err != nil {
		return m, err
	}
	if err := m.CheckPast(); err != nil {
		return m, badMoment(err, flag)
	}
	return m, nil
}

// badMoment returns the usage error for a flag without a usable moment.
func badMoment(err error, flag string) error {
	return runThis(usage(err), rerun.Set(flag, rerun.Moment))
}
