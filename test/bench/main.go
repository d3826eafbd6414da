//go:build unix

// Command bench compares the plugin with other tools on the same real cluster, in one run. It
// prints ratios, because absolute figures depend on the machine.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster"
)

func main() {
	if err := enterTrap(); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(125)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	size := flag.Int("mib", 400, "size of the database, MiB")
	rounds := flag.Int("rounds", 5, "rounds; each measures every contestant once")
	plugin := flag.String("plugin", "bin/kubectl-etcd", "the built plugin")
	only := flag.String("only", "",
		"one part: fitness, growth, look, contexts, million, width, beside, follow, restore, busy, churn, archive, past, history, copy, top, recover, "+
			"agent, relay or snapshot")
	restoreSize := flag.Int("restore-mb", 0, "restore: size of the database, MB; by default 1200 and then 8000")
	keys := flag.Int("keys", 100_000, "archive: keys of the base, 1 KiB each")
	events := flag.Int("events", 200_000, "archive: events after it")
	profile := flag.String("cpuprofile", "", "archive, churn: write a CPU profile of the restore into this file")
	objects := flag.Int("objects", 200_000, "past: objects that are not deleted")
	days := flag.Int("days", 14, "history: length of the archive")
	hours := flag.Int("hours", 48, "copy: length of the archive")
	topSize := flag.Int("top-mib", 2048, "top: size of the database, MiB")
	earlier := flag.String("earlier", "", "agent, busy, churn, follow, top: another build to compare with; agent builds one by default")
	data := flag.String("data", "", "busy, churn, top: an existing folder that keeps the generated data for the next run")
	sizes := flag.String("sizes", "10000,100000", "width: the two numbers of objects; there are as many changes")
	shapes := flag.String("shapes", "usual,large,busy,namespace", "width: the shapes of data, each with a table of its own")
	rows := flag.String("rows", "", `width, beside: only the rows whose "COMMAND, SOURCE" matches this regular expression`)
	delay := flag.Duration("delay", 20*time.Millisecond, "width: the round trip to etcd, the API server and the bucket")
	flag.Parse()
	churn := churnOptions{plugin: *plugin, earlier: *earlier, profile: *profile, data: *data, rounds: *rounds}
	width := widthOptions{plugin: *plugin, sizes: *sizes, shapes: *shapes, rows: *rows, delay: *delay, rounds: *rounds}
	parts := []struct {
		name string
		run  func() error
	}{
		{"fitness", func() error { return benchFitness(ctx, *plugin) }},
		{"growth", func() error { return benchGrowth(ctx) }},
		{"look", func() error { return benchLook(ctx, *plugin, *rounds) }},
		{"contexts", func() error { return benchContexts(ctx, *plugin, *rounds) }},
		{"million", func() error { return benchMillion(ctx, *plugin, *rounds) }},
		{"width", func() error { return benchWidth(ctx, width) }},
		{"beside", func() error { return benchBeside(ctx, *plugin, *rows, *rounds) }},
		{"follow", func() error { return benchFollow(ctx, *plugin, *earlier, *size, *rounds) }},
		{"busy", func() error { return benchBusy(ctx, churn) }},
		{"churn", func() error { return benchChurn(ctx, churn) }},
		{"restore", func() error { return benchRestore(ctx, *plugin, *restoreSize, *rounds) }},
		{"archive", func() error {
			return benchArchive(ctx, &archiveBench{plugin: *plugin, keys: *keys, events: *events, profile: *profile})
		}},
		{"past", func() error {
			return benchPast(ctx, &pastBench{archiveBench: archiveBench{plugin: *plugin}, objects: *objects, rounds: *rounds})
		}},
		{"history", func() error { return benchHistory(ctx, *plugin, *days, *rounds) }},
		{"copy", func() error { return benchCopy(ctx, *plugin, *hours, *rounds) }},
		{"top", func() error {
			return benchTop(ctx, &topBench{plugin: *plugin, earlier: *earlier}, *data, *topSize, *rounds)
		}},
		{"recover", func() error { return benchRecover(ctx, *plugin) }},
		{"agent", func() error { return benchAgent(ctx, *plugin, *earlier, *rounds) }},
		{"relay", func() error { return run(ctx, "relay", *plugin, *size, *rounds) }},
		{"snapshot", func() error { return run(ctx, "snapshot", *plugin, *size, *rounds) }},
	}
	err := fmt.Errorf("there is no part %q; -help lists them", *only)
	for _, part := range parts {
		if *only != "" && *only != part.name {
			continue
		}
		if err = part.run(); err != nil {
			err = fmt.Errorf("%s: %w", part.name, err)
			break
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// run runs a part on a control plane of one node.
func run(ctx context.Context, only, plugin string, mib, rounds int) (err error) {
	c, err := cluster.Up(ctx, cluster.Options{Name: "bench", Nodes: 1, Log: os.Stderr})
	if err != nil {
		return err
	}
	defer func() {
		down, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute)
		defer cancel()
		if e := c.Down(down); err == nil {
			err = e
		}
	}()
	if only == "relay" {
		return benchRelay(ctx, c, plugin, min(mib, 200), rounds)
	}
	return benchSnapshot(ctx, c, plugin, mib, rounds)
}

func say(format string, args ...any) { _, _ = fmt.Fprintf(os.Stdout, format+"\n", args...) }
