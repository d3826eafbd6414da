package etcd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// watchJSON is what a watch prints.
type watchJSON struct {
	Header          struct{ Revision int64 }
	CompactRevision int64
	Canceled        bool
	Events          []struct {
		Type json.Number `json:"type"` // 1 for a deletion
		KV   kvJSON      `json:"kv"`
	}
}

func (w watchJSON) answer() watchAnswer {
	answer := watchAnswer{revision: w.Header.Revision, compacted: w.CompactRevision}
	for _, event := range w.Events {
		answer.changes = append(answer.changes, Event{event.KV.record(), event.Type == "1"})
	}
	return answer
}

// watch ends etcdctl with an unknown flag, because it has no command to end a watch.
func (e *Etcdctl) watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error {
	running, disconnect := context.WithCancel(context.WithoutCancel(ctx))
	defer disconnect()
	input, commands := io.Pipe()
	output, printed := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := e.run(running, input, printed, "watch", "-i", "-w", "json")
		_ = input.Close()
		_ = printed.CloseWithError(errors.Join(io.EOF, err))
		ended <- err
	}()
	go sendWatch(running, commands, request)
	quit := sync.OnceFunc(func() {
		time.AfterFunc(5*time.Second, disconnect) // if the connection hangs
		_, _ = io.WriteString(commands, "watch --end\n")
		_ = commands.Close()
	})
	defer context.AfterFunc(ctx, func() {
		if cause := context.Cause(ctx); errors.Is(cause, ErrSilent) || errors.Is(cause, errMeasured) { // etcdctl may outlive a connection that is only closed
			quit()
		} else {
			disconnect()
		}
	})()
	err := readWatch(output, each)
	quit()
	_ = output.Close()
	if runErr := <-ended; err != nil {
		return errors.Join(err, runErr)
	}
	return nil
}

// sendWatch writes etcdctl's commands for a watch, until ctx ends or commands is closed.
func sendWatch(ctx context.Context, commands io.Writer, request watchRequest) {
	line := fmt.Sprintf("watch %s --rev=%d --prefix=%t\n", quote(request.key), request.from, isPrefix(request.key))
	for pause := request.askAfter; ; line, pause = "progress\n", askEvery {
		if _, err := io.WriteString(commands, line); err != nil || pause == 0 || deadline.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// readWatch passes the JSON objects in r to each, until each returns false.
func readWatch(r io.Reader, each func(watchAnswer) bool) error {
	objects := onlyObjects(r)
	defer func() { _ = objects.Close() }()
	decoder := json.NewDecoder(objects)
	for {
		var response watchJSON
		if err := decoder.Decode(&response); err != nil {
			return fmt.Errorf("watch through etcdctl: %w", err)
		}
		if response.Canceled && response.CompactRevision == 0 {
			return errors.New("watch through etcdctl: etcd ended the watch")
		}
		if !each(response.answer()) {
			return nil
		}
	}
}

// onlyObjects returns the lines of r that are JSON objects. etcdctl also prints others, such as "progress notify: 7".
func onlyObjects(r io.Reader) io.ReadCloser {
	out, in := io.Pipe()
	go func() {
		lines := bufio.NewReader(r)
		for {
			line, err := lines.ReadBytes('\n')
			if err != nil {
				_ = in.CloseWithError(err)
				return
			}
			if line[0] != '{' {
				continue
			}
			if _, err := in.Write(line); err != nil {
				_, _ = io.Copy(io.Discard, r) // otherwise etcdctl blocks, and doesn't read the next command
				return
			}
		}
	}()
	return out
}
