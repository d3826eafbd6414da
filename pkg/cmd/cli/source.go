package cli

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"filippo.io/age"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// SourceSpec turns the archive flags and their variables into a source. etcd is the value of --etcd.
func (s *Session) SourceSpec(f ArchiveFlags, etcd string) source.Spec {
	named := f.Location != ""
	f.Take(s.Getenv)
	archive := f.archive()
	archive.Default, archive.Etcd, archive.Passphrase = !named, etcd, s.AskPassphrase
	return source.Spec{
		Archive: archive, Scratch: f.ScratchDir, Stdin: s.In, Fetch: (&fetcher{Session: s, caFile: f.CAFile}).fetch,
		// A key file is read once, because it may be a pipe or need a passphrase.
		Identities: sync.OnceValues(func() ([]age.Identity, error) { return store.ReadIdentities(f.Identities, s.AskPassphrase) }),
		OnOpen:     s.noteOpened,
		Warn:       s.Warn,
		Notice:     func(text command.Text) { s.Noticef("%s", text.With(s.HintFlags)) },
		Detail:     func(text command.Text) { s.Detailf("%s", text.With(s.HintFlags)) },
		Step:       func(text command.Text) { s.Stepf("%s", text.With(s.HintFlags)) },
	}
}

// FileSpec is SourceSpec for a command that also reads snapshot files and data directories. path and dataDir may be empty.
func (s *Session) FileSpec(f ArchiveFlags, etcd, path, dataDir string) (source.Spec, error) {
	spec := s.SourceSpec(f, etcd)
	spec.Path, spec.DataDir = path, dataDir
	if strings.Contains(path, "@") && input.WithoutLogin(path) != path { // messages name the snapshot as it is given
		return spec, Usagef("the snapshot's address has a user or a password").Hint(
			"leave them out, and put the store's keys into its variables, such as AWS_ACCESS_KEY_ID")
	}
	if _, err := store.ParseLocation(path); err != nil && source.IsAddress(path) {
		return spec, Usage(err).Hint("write s3://BUCKET/NAME, https://HOST/BUCKET/NAME, gs://… or azblob://…; or download the snapshot, and name that file")
	}
	if path+dataDir != "" && len(spec.Archive.Trusted) > 0 {
		s.Warn(warning.Note(warning.Chosen, "%s is only for archives, so it is not checked who wrote %s", TrustedEnv, path+dataDir))
	}
	return spec, nil
}

// OpenListing opens an archive for a command that reads only names and metadata, and so needs no private key.
func (s *Session) OpenListing(ctx context.Context, f ArchiveFlags, etcd string) (*source.Opened, error) {
	spec := s.SourceSpec(f, etcd)
	spec.Archive.Identities, spec.Archive.Use = nil, source.Listing
	spec.Step, spec.OnOpen = nil, nil // the listing is a part of the caller's step
	return source.OpenArchive(ctx, spec)
}

// archive returns the archive that the flags describe.
func (f *ArchiveFlags) archive() source.Archive {
	return source.Archive{
		Location: f.Location, Name: f.ArchiveName, Timeline: store.TimelineID(f.Timeline),
		CAFile: f.CAFile, Identities: f.Identities, Trusted: f.Trusted, Unprotected: f.Unprotected,
	}
}

// AddEtcd adds the running etcd to a source. If an archive is read in its place, spec and the hints name that one from
// then on.
func (s *Session) AddEtcd(spec *source.Spec, c *connect.Cluster, live past.Source) {
	spec.Etcd = &source.Etcd{Source: live}
	if OwnEtcd(c) {
		spec.Agent = s.agentIn(c.Kubernetes.Client.CoreV1(), c.Kubernetes.Apps, c.Kubernetes.Roles)
	}
	spec.OnFallback = func(a source.Archive) { s.UseArchive(spec, a) }
}

// MomentFlag parses the value of a flag that takes a moment, and says how it has read a time that has several readings.
// Without a value, it returns the zero Moment.
func (s *Session) MomentFlag(flag, text string, now time.Time) (source.Moment, error) {
	if text == "" {
		return source.Moment{}, nil
	}
	m, err := source.ParseMoment(text, now)
	if err != nil {
		return m, BadMoment(err, flag)
	}
	if reading := m.Reading(); reading != "" {
		s.Noticef("%s %s", flag, reading)
	}
	return m, nil
}

// EarlierFlag is MomentFlag for a moment that must be in the past.
func (s *Session) EarlierFlag(flag, text string, now time.Time) (source.Moment, error) {
	m, err := s.MomentFlag(flag, text, now)
	if err != nil {
		return m, err
	}
	if err := m.CheckPast(); err != nil {
		return m, BadMoment(err, flag)
	}
	return m, nil
}

// BadMoment returns the usage error for a flag without a usable moment.
func BadMoment(err error, flag string) error {
	return RunThis(Usage(err), rerun.Set(flag, rerun.Moment))
}

// BadOrder returns the usage error for a [source.OrderError].
func BadOrder(err error) error {
	return BadMoment(fmt.Errorf("--since must be before --until: %w", err), "--since")
}
