package promises

import (
	"bytes"
	"testing"
)

func TestReleasedRecordingThroughTheAPIServer(t *testing.T) {
	enterArchives(t, "911d452c")
	const archive = " --archive recording --identity archive-key.txt"
	checkContains(t, run(t, "backups --late-after never -o json"+archive), []byte(`{"items": [{"verdict": "ok"}, {"verdict": "ok", "reason": "gap"}]}`))
	run(t, "verify --late-after never"+archive)
	changes := run(t, "tail -n shop --until 479 -o json"+archive)
	if want := read(t, "changes.jsonl"); !bytes.Equal(changes, want) {
		t.Errorf("the changes are\n%s\nand were\n%s", changes, want)
	}
	runWithCode(t, 1, "export --latest -f snapshot.db --no-encryption"+archive)
}
