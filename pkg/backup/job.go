package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// FileJob is one backup into a file or a stream, with what comes before and after the snapshot.
type FileJob struct {
	// Options are those of the snapshot. Without a Path or an Out, the job names a file in the current folder.
	Options
	Out     io.Writer // gets the snapshot, in place of a file
	Sources []etcd.Source
	Etcd    string     // its name, for the file's
	Keep    store.Keep // the rules for the files that jobs have named; zero deletes nothing
	// ClusterUID is the UID that the user expects the namespace kube-system to have. It may be empty.
	ClusterUID string
	// OwnMember is the member on this machine, if there is one. It is saved alone if etcd's members are twins.
	OwnMember string

	Now func() time.Time
	// Begin is called before each file is written, and may refuse it. replaces are the files that the rules will delete
	// because of it, now or later.
	Begin func(path string, replaces []string) error
	// Notice gets notes from before the snapshot.
	Notice func(warning.Warning)
}

// mostJobs is how many jobs may begin in the same second and folder, as those of several nodes on one share do.
const mostJobs = 9

// Run takes the snapshot, and then deletes the files that no rule keeps. Pruned is nil without rules. Errors are those of
// [SaveFile] and [Identify], or refuse to replace a file.
func (j FileJob) Run(ctx context.Context) (*Report, *Pruned, error) {
	if err := j.checkOverwrite(ctx); err != nil {
		return nil, nil, err
	}
	report, pruned, err := j.save(ctx)
	if _, twins := errors.AsType[*etcd.TwinsError](err); twins && j.OwnMember != "" {
		j.From, j.Doubt = j.OwnMember, warning.Shortfall("%s; this backup has only the data of this node", err)
		return j.save(ctx)
	}
	return report, pruned, err
}

// namesFile reports whether the job chooses the file's name.
func (j FileJob) namesFile() bool { return j.Path == "" && j.Out == nil }

func (j FileJob) save(ctx context.Context) (*Report, *Pruned, error) {
	var id Identity
	var unknown error
	var mark string
	if j.namesFile() && !j.Keep.IsZero() {
		id, unknown = Identify(ctx, sourcesFrom(j.Sources, j.From), "")
		if unknown == nil {
			mark = markSeries(id)
		}
	}
	report, err := j.write(ctx, mark)
	if err != nil {
		return nil, nil, err
	}
	return report, j.prune(report, id, unknown), nil
}

// sourcesFrom returns the members that a snapshot may come from: all of them, unless from names one.
func sourcesFrom(sources []etcd.Source, from string) []etcd.Source {
	return slices.DeleteFunc(slices.Clone(sources), func(s etcd.Source) bool { return from != "" && s.Name != from })
}

// write takes the snapshot. mark goes into a name that the job chooses.
func (j FileJob) write(ctx context.Context, mark string) (*Report, error) {
	options := j.Options
	if j.Out != nil {
		return WriteTo(ctx, j.Sources, j.Out, options)
	}
	if j.Path != "" {
		options.Recipients = j.recipientsWithCluster(ctx)
		if err := j.Begin(j.Path, nil); err != nil {
			return nil, err
		}
		return SaveFile(ctx, j.Sources, options)
	}
	for try := 1; ; try++ {
		options.Path = defaultName(j.Etcd, j.Now(), mark)
		if len(j.Recipients) > 0 {
			options.Path += ".age"
		}
		if err := j.Begin(options.Path, siblings(options.Path)); err != nil {
			return nil, err
		}
		report, err := SaveFile(ctx, j.Sources, options)
		if !errors.Is(err, fs.ErrExist) || try == mostJobs {
			return report, err
		}
		if j.OnEvent != nil {
			j.OnEvent(Event{Note: "another job has taken that name, so this snapshot gets a later one"})
		}
		if err := deadline.Sleep(ctx, time.Second); err != nil {
			return nil, err
		}
	}
}

// defaultName returns a file name without colons, which Windows does not allow.
func defaultName(cluster string, now time.Time, mark string) string {
	return fmt.Sprintf("etcd-%s-%s%s.db", SafeName(cluster), now.UTC().Format(timeLayout), mark)
}

// unsafeCharacter matches what a file name or an object key may not contain.
var unsafeCharacter = regexp.MustCompile(`[^\w.]`)

// SafeName replaces the characters that a file name or an object key may not contain.
func SafeName(text string) string { return unsafeCharacter.ReplaceAllString(text, "-") }
