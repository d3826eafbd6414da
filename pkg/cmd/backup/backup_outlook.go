package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// outlookSample is how long --dry-run watches the changes.
const outlookSample = 10 * time.Second

// rehearse checks the archive as the backup would, and writes nothing.
func (o *Options) rehearse(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	id, uid, _, err := o.checkArchive(ctx, c.Name, c.Kubernetes)
	if err != nil {
		return err
	}
	ca, err := source.ReadCA(o.CAFile)
	if err != nil {
		return err
	}
	bucket, err := store.OpenBucketWith(ctx, o.Location, false, store.Access{CA: ca})
	if errors.Is(err, store.ErrNotFound) { // the backup creates the folder
		return nil
	}
	if err != nil {
		return err
	}
	defer bucket.Close() //nolint:errcheck // only read
	archive, err := store.NewArchive(bucket, id, o.Writer)
	if err != nil {
		return cli.BadArchiveName(err)
	}
	warn := func(n backup.Notice) { o.Warn(n.Warning) }
	options := backup.ArchiveOptions{Archive: archive, Settings: o.Record, Sources: sources, KubeSystemUID: uid, Now: o.Now, OnNotice: warn}
	if err := backup.CheckCluster(ctx, options); err != nil {
		return explainBackup(ctx, c, err)
	}
	return nil
}

// outlook measures the load and the size of a continuous backup.
func (o *Options) outlook(ctx context.Context, c *connect.Cluster, sources []etcd.Source) error {
	o.Stepf("measuring how fast etcd answers")
	defer o.EndStep()
	progress := o.snapshotProgress("counting changes for " + outlookSample.String())
	out, err := backup.Measure(ctx, backup.ArchiveOptions{
		Sources: sources, Every: o.Every, Flush: o.Flush, Now: o.Now,
		Snapshot: o.snapshotOptions(c),
		OnNotice: func(n backup.Notice) {
			if n.Progress != nil {
				progress(*n.Progress)
			}
		},
	}, outlookSample)
	if err != nil {
		return explainBackup(ctx, c, err)
	}
	o.EndStep()
	return o.Print(render.Object{Kind: "BackupOutlook", Name: c.Name, Value: out}, func(s *render.Screen) { viewOutlook(s, out, o.Every, o.Flush) })
}

func viewOutlook(s *render.Screen, out *backup.Outlook, every, flush time.Duration) {
	s.Fact("full backup", fmt.Sprintf("%s in %s, stored as about %s", render.Bytes(out.BaseSize), render.Duration(out.Base), render.Bytes(out.BaseStored)))
	s.Fact("meanwhile", fmt.Sprintf("reads take %s instead of %s; etcd may grow by %s",
		render.Duration(out.ReadsDuring), render.Duration(out.ReadsBefore), render.Bytes(out.Growth)))
	s.Fact("a day", fmt.Sprintf("%s of full backups and %s of changes", render.Bytes(out.BasesPerDay), render.Bytes(out.SegmentsPerDay)))
	s.Fact("loss", fmt.Sprintf("at most %s, plus the time of one upload", out.WorstLoss))
	if s.Wide {
		s.Fact("measured", "linearizable reads p99, and a full backup from "+out.Member+"; a day is before anything is pruned")
		s.Fact("changes", fmt.Sprintf("%.1f revisions and %.1f events a second, over %s", out.RevisionsPerSecond, out.EventsPerSecond, out.Sampled))
	}
	s.Gap()
	s.Result(render.Plain, "plan", "a full backup every "+duration.HumanDuration(every)+", the changes every "+duration.HumanDuration(flush))
	s.Note("Nothing was written. To start, leave out --dry-run.", render.Plain)
}
