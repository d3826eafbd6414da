package node

import (
	"context"
	"io"
	"strings"
	"testing"
)

func TestAnEmptyAnswerIsNoProcessor(t *testing.T) {
	_, err := look(t.Context(), func(context.Context, string, io.Reader, io.Writer) error { return nil }, "file")
	if err == nil || !strings.Contains(err.Error(), "is empty") {
		t.Error(err)
	}
}
