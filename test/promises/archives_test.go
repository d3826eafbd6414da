package promises

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
)

// state is what etcdctl saw at one revision while the archives were written.
type state struct {
	Revision int64 `json:"revision"`
	Keys     []key `json:"kvs"`
}

type key struct {
	Name     []byte `json:"key"`
	Value    []byte `json:"value"`
	Created  int64  `json:"create_revision"`
	Modified int64  `json:"mod_revision"`
	Version  int64  `json:"version"`
	Lease    int64  `json:"lease,string"`
}

// timelines is what the tests need from the output of backups and verify.
type timelines struct {
	Items []struct {
		ID     string `json:"id"`
		Deep   bool   `json:"deep"`
		Origin struct {
			Proven bool `json:"proven"`
		} `json:"origin"`
		Proofs []struct {
			Proven bool `json:"proven"`
		} `json:"proofs"`
	} `json:"items"`
}

func TestReleasedArchives(t *testing.T) {
	for _, archive := range []struct {
		name, keys string
		states     []string // a file for each timeline
	}{
		{"plain", "", []string{"states.jsonl"}},
		{"encrypted", " --identity archive-key.txt", []string{"states.jsonl"}},
		{"signed", " --identity archive-key.txt --trusted-writer writer.pub", []string{"states.jsonl"}},
		{"fork", " --identity archive-key.txt", []string{"states.jsonl", "states-after-fork.jsonl"}},
	} {
		t.Run(archive.name, func(t *testing.T) {
			enterArchives(t, "3f9c6bb")
			from := " --archive " + archive.name + archive.keys
			listed := run(t, "backups --late-after never -o json --archive "+archive.name)
			checkContains(t, listed, read(t, archive.name+".json"))

			all, verified := decode[timelines](t, listed)[0], decode[timelines](t, run(t, "verify --late-after never --deep -o json"+from))[0]
			if len(all.Items) != len(archive.states) || len(verified.Items) != len(archive.states) {
				t.Fatalf("%d timelines were listed and %d verified, want %d", len(all.Items), len(verified.Items), len(archive.states))
			}
			if v := verified.Items[0]; !v.Deep || len(v.Proofs) == 0 || !v.Proofs[0].Proven || v.Origin.Proven != (archive.name == "signed") {
				t.Errorf("verify did not compare etcd's hash, or is wrong about the signature: %+v", v)
			}

			var latest state
			for i, file := range archive.states {
				for _, latest = range decode[state](t, read(t, file)) {
					revision := strconv.FormatInt(latest.Revision, 10)
					snapshot := all.Items[i].ID + "-" + revision + ".db"
					run(t, "export -f "+snapshot+" --timeline "+all.Items[i].ID+" --to-revision "+revision+from)
					checkDatabase(t, snapshot, latest)
				}
			}
			run(t, "restore --latest --out-dir restored --timeline "+all.Items[len(all.Items)-1].ID+from)
			checkDatabase(t, filepath.Join("restored", "node0", "member", "snap", "db"), latest)
		})
	}
}

// The changes keep their times, and a time leads to the state of that moment.
func TestReleasedTimes(t *testing.T) {
	enterArchives(t, "3f9c6bb")
	recorded := read(t, "changes.jsonl")
	checkContains(t, run(t, "tail --archive plain --since 1 -o json"), recorded)
	changes, states := decode[struct{ Time time.Time }](t, recorded), decode[state](t, read(t, "states.jsonl"))
	// Nothing was written for a minute before the last change.
	at := changes[len(changes)-1].Time.Add(-30 * time.Second)
	run(t, "export --archive plain -f then.db --at "+at.Format(time.RFC3339))
	checkDatabase(t, "then.db", states[len(states)-2])
}

// enterArchives changes to a copy of a release's archives, because verify writes to them. It also hides the user's
// settings.
func enterArchives(t *testing.T, release string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", release, "archives"))); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	t.Setenv("KUBECONFIG", filepath.Join(dir, "none"))
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "KUBECTL_ETCD_") {
			t.Setenv(name, "")
		}
	}
}

// run returns the output of a command line that must succeed.
func run(t *testing.T, line string) []byte {
	t.Helper()
	return runWithCode(t, 0, line)
}

// runWithCode returns the output of a command line that must end with this exit code.
func runWithCode(t *testing.T, want int, line string) []byte {
	t.Helper()
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	if code := cmd.Main(t.Context(), strings.Fields(line), streams); code != want {
		t.Fatalf("%s: exit code %d, want %d\n%s%s", line, code, want, out, errOut)
	}
	return out.Bytes()
}

// decode returns the JSON values in text. There must be at least one.
func decode[T any](t *testing.T, text []byte) (values []T) {
	t.Helper()
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	for len(values) == 0 || decoder.More() {
		var value T
		if err := decoder.Decode(&value); err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		values = append(values, value)
	}
	return values
}

// checkContains compares JSON with that of the release. Objects may have gained fields.
func checkContains(t *testing.T, today, released []byte) {
	t.Helper()
	added := cmp.FilterPath(func(path cmp.Path) bool {
		_, isField := path.Last().(cmp.MapIndex)
		old, _ := path.Last().Values()
		return isField && !old.IsValid()
	}, cmp.Ignore())
	if diff := cmp.Diff(decode[any](t, released), decode[any](t, today), added); diff != "" {
		t.Errorf("(-released +today)\n%s", diff)
	}
}

// checkDatabase compares the keys in an etcd database with a state. It reads them without our own packages.
func checkDatabase(t *testing.T, file string, want state) {
	t.Helper()
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	live := map[string]key{}
	err = db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(revision, record []byte) error {
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(record, &kv)
			live[string(kv.Key)] = key{kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
			// The 18th byte marks a deletion, and a record without a key only raises the revision.
			if len(revision) == 18 || len(kv.Key) == 0 {
				delete(live, string(kv.Key))
			}
			return err
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	got := slices.SortedFunc(maps.Values(live), func(a, b key) int { return bytes.Compare(a.Name, b.Name) })
	if diff := cmp.Diff(want.Keys, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-etcd at revision %d +restored)\n%s", file, want.Revision, diff)
	}
}
