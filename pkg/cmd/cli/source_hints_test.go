package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestSourceErrorsHaveHints(t *testing.T) {
	ids := []store.ArchiveID{{Name: "a", Etcd: "main"}, {Name: "b", Etcd: "main"}}
	for _, test := range []struct {
		err  error
		code int
		hint string
	}{
		{&source.MomentError{Text: "noon"}, ExitUsage, "kubectl etcd x --at TIME\n      TIME is " + source.Forms()},
		{&source.UnclearTimeError{Text: "2m", Time: noon}, ExitError, "write the date and time instead of 2m"},
		{&source.ClocksError{Err: archive.ErrClocks, Archive: source.Archive{Location: "a"}, First: 3, Last: 17}, ExitError, "tail --archive a --since 3 --until 17"},
		{&source.AgentFolderError{}, ExitError, "copy or mount that folder"},
		{source.ErrNoScratch, ExitError, "--scratch-dir DIR"},
		{source.ErrNoLocation, ExitUsage, "x --archive "},
		{source.ErrSigned, ExitUsage, "--trusted-writer KEY"},
		{&source.WriterError{Err: store.ErrKeys}, ExitUsage, "--trusted-writer KEY"},
		{&source.NameError{Err: errors.New("bad")}, ExitUsage, "see which archives there are"},
		{&source.NoArchiveError{}, ExitError, "take a first backup there"},
		{&source.NoArchiveError{Others: ids}, ExitError, "choose one of a/main, b/main"},
		{&source.SeveralArchivesError{Matching: ids, All: ids}, ExitUsage, "choose one: kubectl etcd x --archive-name "},
		{&source.NoTimelineError{}, ExitError, "choose one from this list"},
		{&source.SeveralTimelinesError{}, ExitUsage, "--timeline TIMELINE"},
		{&source.BetweenTimelinesError{Last: 17}, ExitError, "--to-revision 17"},
		{&source.DamagedTimelineError{Err: store.ErrDamaged}, ExitDamaged, "--timeline TIMELINE"},
		{&source.LostTimelineError{Older: "old"}, ExitDamaged, "--timeline old"},
		{&source.LostStateError{Readable: 17}, ExitDamaged, "--to-revision 17"},
		{&source.NoBaseError{Damage: store.ErrDamaged}, ExitDamaged, "see what is damaged"},
		{&source.NoBaseError{}, ExitError, "if etcd still runs, take one"},
	} {
		code, stderr := runError(t.Context(), fmt.Errorf("do it: %w", test.err))
		if _, hints, _ := strings.Cut(stderr, "hint: "); code != test.code || !strings.Contains(hints, test.hint) {
			t.Errorf("%T: code %d, %s; want %d and %q", test.err, code, stderr, test.code, test.hint)
		}
	}
}
