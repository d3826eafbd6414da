package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// step is a part of the story. It returns an error if a command fails or a result is wrong.
type step struct {
	title string
	run   func(*demo, context.Context) error
}

func story() []step {
	return []step{
		{"Start etcd", (*demo).start},
		{"Is it healthy?", (*demo).status},
		{"Which timeouts suit a slow network?", (*demo).tune},
		{"Take a snapshot", (*demo).snapshot},
		{"Back up every change, encrypted", (*demo).follow},
		{"Find a deletion, and undo it", (*demo).undelete},
		{"Lose all members, and restore to the last second", (*demo).restore},
	}
}

// Folders with a data directory for each member.
const (
	firstData    = "data"
	restoredData = "restored"
)

func (d *demo) start(ctx context.Context) error {
	ports, err := claimPorts()
	if err != nil {
		return err
	}
	d.cluster = newCluster(d.dir, ports)
	if d.cluster.env, err = newEnvironment(d.dir, ports.unused()); err != nil {
		return err
	}
	if err := writeCertificates(d.dir); err != nil {
		return err
	}
	if err := d.cluster.start(ctx, firstData); err != nil {
		return err
	}
	objects := otherObjects()
	if _, err := put(ctx, d.cluster.client(), objects...); err != nil {
		return err
	}
	d.screen.say(fmt.Sprintf("Three real etcd members now run on this machine, with TLS and %d Kubernetes objects. "+
		"The commands below really run, in a temporary folder. They can't see your kubeconfig or your clusters.", len(objects)))
	d.shell = &shell{program: d.program, launch: d.launch, screen: d.screen, dir: d.dir, env: slices.Clone(d.cluster.env), exported: map[string]string{}}
	d.shell.export("ETCD="+d.cluster.endpoints(), "ETCDCTL_CACERT=ca.crt", "ETCDCTL_CERT=client.crt", "ETCDCTL_KEY=client.key")
	return nil
}

func (d *demo) status(ctx context.Context) error {
	const line = "status --endpoints $ETCD"
	if err := d.shell.run(ctx, line); err != nil {
		return err
	}
	report, err := queryCluster[statusReport](ctx, d.shell, line)
	if err != nil {
		return err
	}
	if err := report.check(); err != nil {
		return err
	}
	d.screen.checked("three members are healthy, and agree on their leader.")
	return nil
}

// slowLink is just too slow for etcd's default timeouts. A longer delay would take longer to measure.
const slowLink = 120 * time.Millisecond

func (d *demo) tune(ctx context.Context) error {
	far, err := d.cluster.follower(ctx)
	if err != nil {
		return err
	}
	far.link.setDelay(slowLink)
	defer far.link.setDelay(0)
	d.screen.say(fmt.Sprintf("The link to %s now adds %s to each round trip. Measuring takes a few seconds.", far.name, slowLink))
	const line = "tune --suggest --sample 0 --endpoints $ETCD"
	if err := d.shell.run(ctx, line); err != nil {
		return err
	}
	d.screen.say("Measuring again with -o json, to compare the advice with the delay.")
	for range 3 {
		report, err := queryCluster[tuneReport](ctx, d.shell, line)
		if err != nil {
			return err
		}
		measured, reliable := report.roundTrip(far.name)
		if !reliable {
			d.screen.say("tune says that this measurement is not reliable. Is this machine busy?")
			continue
		}
		if err := report.check(measured, slowLink); err != nil {
			return err
		}
		d.screen.checked(fmt.Sprintf("it measured %s for the delay of %s, and the timeouts suit that.", measured.Round(time.Millisecond), slowLink))
		return nil
	}
	return fmt.Errorf("tune could not measure the link to %s in three tries; run the demo again when the machine is less busy", far.name)
}

func (d *demo) snapshot(ctx context.Context) error {
	now, err := readContent(ctx, d.cluster.client())
	if err != nil {
		return err
	}
	if err := d.shell.run(ctx, "backup -f snapshot.db --endpoints $ETCD"); err != nil {
		return err
	}
	if err := checkSnapshot(filepath.Join(d.dir, "snapshot.db"), now); err != nil {
		return err
	}
	d.screen.checked(fmt.Sprintf("etcd's own etcdutl reads the file, and finds all %d keys.", len(now.keys)))
	return nil
}

var publicKey = regexp.MustCompile(`\bage1\w+`)

func (d *demo) follow(ctx context.Context) error {
	if err := d.shell.run(ctx, "keygen -f key.txt"); err != nil {
		return err
	}
	keyFile, err := os.ReadFile(filepath.Join(d.dir, "key.txt"))
	if err != nil {
		return err
	}
	line := fmt.Sprintf("backup --follow --flush 1s --keep-within 48h --archive archive --archive-name demo --endpoints $ETCD --recipient %s", publicKey.Find(keyFile))
	if d.backup, err = d.shell.start("backup", line); err != nil {
		return err
	}
	now, err := readContent(ctx, d.cluster.client())
	if err != nil {
		return err
	}
	if err := d.awaitBackup(ctx, now.revision); err != nil {
		return err
	}
	d.screen.say("Someone creates the namespace shop, with a web server in it.")
	d.shop = application("shop", 100)
	revision, err := put(ctx, d.cluster.client(), d.shop...)
	if err != nil {
		return err
	}
	if err := d.awaitBackup(ctx, revision); err != nil {
		return err
	}
	if err := checkEncrypted(filepath.Join(d.dir, "archive")); err != nil {
		return err
	}
	d.screen.checked("the full backup and the changes are encrypted.")
	return nil
}

func (d *demo) undelete(ctx context.Context) error {
	client := d.cluster.client()
	before, err := readContent(ctx, client)
	if err != nil {
		return err
	}
	d.screen.say("Someone deletes shop by mistake, and etcd's history is compacted. Only the archive still has the objects.")
	revision, err := deleteNamespace(ctx, client, d.shop)
	if err != nil {
		return err
	}
	if err := d.awaitBackup(ctx, revision); err != nil {
		return err
	}
	if _, err := client.Compact(ctx, revision); err != nil {
		return fmt.Errorf("compact etcd: %w", err)
	}
	const find = "tail --deletes --archive archive --identity key.txt"
	if err := d.shell.run(ctx, find); err != nil {
		return err
	}
	found, err := query[change](ctx, d.shell, find)
	if err != nil {
		return err
	}
	if err := checkDeletions(found, d.shop); err != nil {
		return err
	}
	if err := d.shell.run(ctx, "undelete namespace/shop --yes --archive archive --identity key.txt --endpoints $ETCD"); err != nil {
		return err
	}
	if err := d.cluster.compare(ctx, before); err != nil {
		return err
	}
	d.screen.checked(fmt.Sprintf("all %d objects were found, and are back byte for byte.", len(d.shop)))
	return nil
}

func (d *demo) restore(ctx context.Context) error {
	d.screen.say("Someone makes one last change.")
	if _, err := put(ctx, d.cluster.client(), configMap("shop", "last-change")); err != nil {
		return err
	}
	written := time.Now()
	before, err := readContent(ctx, d.cluster.client())
	if err != nil {
		return err
	}
	if err := d.awaitBackup(ctx, before.revision); err != nil {
		return err
	}
	age := time.Since(written)
	d.backup.kill()
	d.cluster.kill()
	if err := removeAll(filepath.Join(d.dir, firstData)); err != nil {
		return err
	}
	d.screen.say(fmt.Sprintf("%s later, the backup and all members are killed, and their data deleted.", render.Duration(age)))
	if err := d.shell.run(ctx, "restore --latest --archive archive --identity key.txt --out-dir "+restoredData); err != nil {
		return err
	}
	d.screen.say("The members start again, from the restored data.")
	if err := d.cluster.start(ctx, restoredData); err != nil {
		return err
	}
	if err := d.shell.run(ctx, "status --endpoints $ETCD"); err != nil {
		return err
	}
	if err := d.cluster.compare(ctx, before); err != nil {
		return err
	}
	d.screen.checked(fmt.Sprintf("each member has all %d objects byte for byte, with the last change.", len(before.keys)))
	return nil
}

// stored matches a line of the backup's log that reports a base or a segment, and its last revision.
var stored = regexp.MustCompile(`  (?:base|segment) +revisions? (?:\d+ to )?(\d+),`)

// awaitBackup shows the backup's log until it says that revision is in the archive.
func (d *demo) awaitBackup(ctx context.Context, revision int64) error {
	return d.backup.await(ctx, func(context.Context) error {
		lines, err := d.backup.lines()
		if err != nil {
			return err
		}
		for _, line := range lines[d.logged:] {
			d.screen.output(line)
			d.logged++
			if match := stored.FindStringSubmatch(line); match != nil {
				if last, err := strconv.ParseInt(match[1], 10, 64); err == nil && last >= revision {
					return nil
				}
			}
		}
		return fmt.Errorf("revision %d is not in the archive", revision)
	})
}
