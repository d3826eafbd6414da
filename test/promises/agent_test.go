package promises

import (
	"slices"
	"strconv"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

func TestReleasedAgentArchive(t *testing.T) {
	enterArchives(t, "55795600")
	const from = " --archive indexed --identity archive-key.txt --trusted-writer writer.pub"
	checkContains(t, run(t, "backups -o json --archive indexed"), read(t, "indexed.json"))
	if v := decode[timelines](t, run(t, "verify --deep -o json"+from))[0].Items; len(v) != 1 || !v[0].Deep || !v[0].Origin.Proven {
		t.Errorf("verify says %+v", v)
	}
	for _, want := range decode[state](t, read(t, "states.jsonl")) {
		revision := strconv.FormatInt(want.Revision, 10)
		run(t, "export -f "+revision+".db --to-revision "+revision+from)
		checkDatabase(t, revision+".db", want)
	}
}

// A reader ignores an index that it can't read, so only the segments that it skips show that it has read this one.
func TestReleasedIndex(t *testing.T) {
	enterArchives(t, "55795600")
	var keys store.Keys
	var err error
	if keys.Identities, err = store.ReadIdentities([]string{"archive-key.txt"}, nil); err != nil {
		t.Fatal(err)
	}
	if keys.Trusted, err = store.ParseWriters([]string{"writer.pub"}); err != nil {
		t.Fatal(err)
	}
	bucket, err := store.OpenBucket(t.Context(), "indexed", false)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, keys)
	if err != nil {
		t.Fatal(err)
	}
	all, err := archive.Timelines(t.Context())
	if err != nil || len(all) != 1 {
		t.Fatalf("the timelines are %v: %v", all, err)
	}
	contents, err := archive.Contents(t.Context(), all[0])
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]int{"settings": {4, 6}, "prices": {5, 7}, "other": nil} {
		var got []int
		for _, s := range archive.MayChange(t.Context(), all[0], contents.Segments, "/registry/configmaps/shop/"+name) {
			got = append(got, int(s.First))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s may change in the segments %v, want %v", name, got, want)
		}
	}
}
