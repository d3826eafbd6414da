//go:build unix

package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// watchMemory samples a process's anonymous memory. The returned function ends that, and returns
// the highest value in MB.
func watchMemory(pid int) func() float64 {
	return watch(5*time.Millisecond, func() float64 { return anonymous(pid) })
}

// watchScratch is watchMemory for the size of the open files that have no name.
func watchScratch(pid int) func() float64 {
	return watch(100*time.Millisecond, func() (mb float64) {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
		seen := map[uint64]bool{}                                    // a file may be open twice
		for _, file := range files {
			var stat syscall.Stat_t
			if syscall.Stat(file, &stat) == nil && stat.Nlink == 0 && !seen[stat.Ino] {
				seen[stat.Ino] = true
				mb += float64(stat.Size) / 1e6
			}
		}
		return mb
	})
}

func watch(every time.Duration, sample func() float64) func() float64 {
	done, peak := make(chan struct{}), make(chan float64)
	go func() {
		most := 0.0
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				peak <- most
				return
			case <-ticker.C:
				most = max(most, sample())
			}
		}
	}()
	return func() float64 { close(done); return <-peak }
}

func anonymous(pid int) float64 { return memoryOf(pid, "RssAnon:") }

// memoryOf returns a line of a process's status, in MB.
func memoryOf(pid int, line string) float64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	_, after, ok := strings.Cut(string(b), line)
	var kb float64
	if _, err := fmt.Sscan(after, &kb); !ok || err != nil {
		return 0
	}
	return kb * 1024 / 1e6
}

// lineBuffer collects the output of a process.
type lineBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *lineBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *lineBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

func (l *lineBuffer) wait(ctx context.Context, text string) error {
	for until := time.Now().Add(5 * time.Minute); time.Now().Before(until) && ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		l.mu.Lock()
		found := strings.Contains(l.buf.String(), text)
		l.mu.Unlock()
		if found {
			return nil
		}
	}
	return fmt.Errorf("waited in vain for %s in: %.2000s", text, l.buf.String())
}
