package promises

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

func TestReleasedRecordAndInventory(t *testing.T) {
	enterArchives(t, "192e0cec")
	const list = "backups --archive recorded --late-after never -o json"
	listed := decode[struct {
		Items []struct {
			Record json.RawMessage `json:"record"`
		} `json:"items"`
	}](t, run(t, list))
	checkContains(t, listed[0].Items[0].Record, read(t, "record.json"))
	run(t, "verify --archive recorded --late-after never --identity archive-key.txt --trusted-writer writer.pub")
	runWithCode(t, 2, "prune --archive recorded --trusted-writer writer.pub --keep-within 48h --dry-run")
	run(t, "prune --archive recorded --trusted-writer writer.pub --keep-within 48h --keep-monthly 12 --dry-run")

	oldest, err := filepath.Glob("recorded/test/main/*/base-0000000000000002-*")
	if err != nil || len(oldest) != 2 {
		t.Fatal(oldest, err)
	}
	for _, file := range oldest {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	checkContains(t, runWithCode(t, 5, list), []byte(`{"items": [{"verdict": "lost"}]}`))
}
