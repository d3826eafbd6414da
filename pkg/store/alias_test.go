package store

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPlantedAlias(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{"a-b": "real", "a__0x2d__b": "", "__0x61__-b": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	bucket, err := OpenBucket(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	if got, err := bucket.objects(t.Context(), ""); err != nil || len(got) != 1 || got[0].size != 4 {
		t.Errorf("%+v, %v, want only the real object", got, err)
	}
}
