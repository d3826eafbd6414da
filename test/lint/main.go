//go:build unix

// Command lint prints the path of the pinned golangci-lint, and fetches it first if necessary.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	dir, err := binaries.Ensure(ctx, os.Stderr, binaries.Linter)
	cancel()
	if err != nil {
		log.Fatal(err)
	}
	_, _ = fmt.Fprintln(os.Stdout, filepath.Join(dir, "bin", "golangci-lint"))
}
