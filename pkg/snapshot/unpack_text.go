package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

var (
	// ErrLineEnds means that a binary file has a CR before each LF. That can be undone.
	ErrLineEnds = hint.New("its line ends were changed to CRLF, as by a terminal (ssh -t, kubectl exec -t) or a transfer in text mode",
		hint.Input.Say(`copy it again without a terminal, or undo the change and use repaired.db: perl -pe 's/\r\n/\n/' <FILE >repaired.db`))
	// ErrRecoded means that a binary file was read as text, and saved in UTF-16 or UTF-8.
	ErrRecoded = hint.New("it was saved as UTF-16 or UTF-8 text, as PowerShell's > and | do",
		hint.Input.Say("that has lost data, so copy the original again with scp; or write a new snapshot straight to a file: %s",
			command.New(command.Cluster, "backup")))
)

// ExplainPacking returns the error for data that has no usable snapshot, with the cause if it was treated as text.
func ExplainPacking(data io.ReaderAt, err error) error {
	if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotSnapshot) {
		return err
	}
	head, _ := io.ReadAll(io.NewSectionReader(data, 0, HeadSize)) // without it, err stays as it is
	switch lines := bytes.Count(head, []byte("\n")); {
	case bytes.IndexByte(head, 0) < 0:
		return err
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")), isRecoded(head):
		return fmt.Errorf("%w: %w", ErrDamaged, ErrRecoded)
	case lines > 1 && lines == bytes.Count(head, []byte("\r\n")):
		return fmt.Errorf("%w: %w", ErrDamaged, ErrLineEnds)
	}
	return err
}

// isRecoded reports whether a binary file is valid UTF-8, although it doesn't begin with ASCII, as a tar of texts does.
func isRecoded(head []byte) bool {
	start := head[:min(len(head), 512)]
	return len(head) > 256 && utf8.RuneCount(start) < len(start) && len(head)-len(bytes.ToValidUTF8(head, nil)) < utf8.UTFMax
}
