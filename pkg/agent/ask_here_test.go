package agent

import (
	"context"
	"net"
	"testing"
	"time"
)

func TestAskHereTellsAHungAgentFromNone(t *testing.T) {
	t.Parallel()
	hung, err := new(net.ListenConfig).Listen(t.Context(), "tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	port := hung.Addr().(*net.TCPAddr).Port
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if a, found := AskHere(ctx, port); !found || a.Silent == "" || a.Report != nil {
		t.Errorf("an open port without an answer: %+v, %t", a, found)
	}
	_ = hung.Close()
	ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if a, found := AskHere(ctx, port); found {
		t.Errorf("a closed port: %+v", a)
	}
}
