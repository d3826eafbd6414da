//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// benchMillion compares the commands that a user waits for in an outage, on a million objects and on a tenth of that.
func benchMillion(ctx context.Context, plugin string, rounds int) error {
	commands := [][]string{{"status"}, {"health", "--fail-on", "never"}, {"health", "--sample", "0", "--fail-on", "never"}, {"undelete"}}
	var times [2][]time.Duration
	for i, objects := range []int{100_000, 1_000_000} {
		b := &pastBench{archiveBench: archiveBench{plugin: plugin}, objects: objects, rounds: rounds}
		var err error
		if times[i], err = b.timeOnMany(ctx, commands); err != nil {
			return err
		}
	}
	for i, command := range commands {
		_, err := fmt.Fprintf(os.Stdout, "%s: %s on a million objects, %s on 100,000: %.2f times (goal: 2)\n",
			strings.Join(command, " "), times[1][i], times[0][i], float64(times[1][i])/float64(times[0][i]))
		if err != nil {
			return err
		}
	}
	return nil
}

// timeOnMany returns the median time of each command, on an etcd with the objects and an accident in its history.
func (b *pastBench) timeOnMany(ctx context.Context, commands [][]string) (medians []time.Duration, err error) {
	if err := b.makeDir(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if err := b.writeMany(ctx); err != nil {
		return nil, err
	}
	stop, err := b.startEtcd(ctx)
	if err != nil {
		return nil, err
	}
	defer stop()
	if err := errors.Join(b.fillNamespace(ctx, "kube-system", 1), b.fillNamespace(ctx, "app", accidentObjects)); err != nil {
		return nil, err
	}
	if _, err := b.makeAccident(ctx); err != nil {
		return nil, err
	}
	for _, command := range commands {
		times := make([]time.Duration, b.rounds)
		for i := range times {
			if times[i], _, err = b.run(ctx, nil, append(command, "--endpoints", b.endpoint)...); err != nil {
				return nil, err
			}
		}
		medians = append(medians, p(times, 50))
	}
	return medians, nil
}

// writeMany makes the data directory, with small objects in 5 resources and 200 namespaces.
func (b *pastBench) writeMany(ctx context.Context) error {
	file := filepath.Join(b.dir, "snapshot.db")
	object := []byte(stored(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Data: map[string]string{"settings": value(400)}}))
	last, err := writeDatabase(file, func(yield func(string, []byte) bool) {
		for i, more := 0, yield("/registry/namespaces/default", []byte(stored(namespace("default")))); more && i < b.objects; i++ {
			more = yield(topKey(i), object)
		}
	})
	if err != nil {
		return err
	}
	if err := errors.Join(markCompacted(file, last), seal(ctx, file)); err != nil {
		return err
	}
	_, err = one("", b.plugin, "restore", file, "--bump-revision", "0", "--member", "m0", "--initial-cluster", oneMember,
		"--data-dir", filepath.Join(b.dir, "etcd")).time(ctx, b.dir)
	return err
}
