package promises

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// writerKeys returns the keys of an agent, whose signing key is derived from the key file.
func writerKeys(t *testing.T) store.Keys {
	t.Helper()
	keys := agentKeys(t)
	recipients, err := store.ParseRecipients([]string{regexp.MustCompile(`age1\w+`).FindString(string(read(t, "archive-key.txt")))})
	if err != nil {
		t.Fatal(err)
	}
	keys.Recipients, keys.Signer = recipients, store.Signers(keys.Identities, store.ArchiveID{Name: "test", Etcd: "main"})[0]
	return keys
}

// A new install must sign with the key that the archive's readers trust.
func TestReleasedSigningKey(t *testing.T) {
	enterArchives(t, "37285e92")
	if got, want := store.WriterText(store.PublicSigningKey(writerKeys(t).Signer)), string(read(t, "writer.pub")); got != want {
		t.Errorf("the key file gives the writer %s, want %s", got, want)
	}
}

// After an upgrade, the new writer uploads what the old one has left.
func TestReleasedWaitingChanges(t *testing.T) {
	needs.Unix(t, "locks")
	enterArchives(t, "37285e92")
	left := decode[struct {
		Location string
		State    state
	}](t, read(t, "waiting.json"))[0]
	files, err := filepath.Glob("waiting/*")
	if err != nil || len(files) != 1 {
		t.Fatalf("the waiting files are %v: %v", files, err)
	}
	// The name depends on the archive's location, which was another one then.
	prefixOf := func(location string) string {
		place, _, _ := strings.Cut(location, "?")
		sum := sha256.Sum256([]byte(place))
		return fmt.Sprintf("%x-", sum[:8])
	}
	archive, _ := openArchive(t, "behind", writerKeys(t))
	moved := strings.Replace(files[0], prefixOf(left.Location), prefixOf(archive.Location()), 1)
	if err := errors.Join(os.Rename(files[0], moved), os.Chmod("waiting", 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := backup.UploadWaiting(t.Context(), backup.ArchiveOptions{Archive: archive, ScratchDir: "."}); err != nil {
		t.Fatal(err)
	}
	run(t, "export -f late.db --archive behind --identity archive-key.txt --trusted-writer writer.pub --to-revision "+
		strconv.FormatInt(left.State.Revision, 10))
	checkDatabase(t, "late.db", left.State)
}

func TestReleasedCopyForANewKey(t *testing.T) {
	enterArchives(t, "37285e92")
	archive, _ := openArchive(t, "rekeyed", store.Keys{})
	if copied, err := archive.CopiedKeys(t.Context()); err != nil || copied.Recipients == "" {
		t.Errorf("the copy names the keys %+v: %v", copied, err)
	}
	for _, want := range decode[state](t, read(t, "states.jsonl")) {
		revision := strconv.FormatInt(want.Revision, 10)
		run(t, "export -f "+revision+".db --archive rekeyed --identity new-key.txt --to-revision "+revision)
		checkDatabase(t, revision+".db", want)
	}
}

func TestReleasedDoubtfulBase(t *testing.T) {
	enterArchives(t, "37285e92")
	if _, contents := openArchive(t, "doubtful", store.Keys{}); len(contents.Bases) != 1 || !contents.Bases[0].Info.Doubtful {
		t.Errorf("the bases are %+v", contents.Bases)
	}
	run(t, "export -f doubtful.db --archive doubtful --latest --overrule damaged-data")
}
