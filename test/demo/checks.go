package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"
)

// statusReport is a part of what status -o json prints.
type statusReport struct {
	Members []struct {
		Name    string
		Healthy bool
		Status  struct{ Leader string }
	}
}

func (r statusReport) check() error {
	if len(r.Members) != members {
		return fmt.Errorf("status shows %d members instead of %d", len(r.Members), members)
	}
	for _, m := range r.Members {
		if !m.Healthy {
			return fmt.Errorf("status says that %s is not healthy", m.Name)
		}
		if m.Status.Leader == "" || m.Status.Leader != r.Members[0].Status.Leader {
			return errors.New("status says that the members don't agree on a leader")
		}
	}
	return nil
}

// seconds is a duration in the program's JSON.
type seconds float64

func (s seconds) duration() time.Duration {
	return time.Duration(float64(s) * float64(time.Second)).Round(time.Microsecond)
}

// measure is a duration that tune has measured. It is 0 if it is not known.
type measure struct{ Value seconds }

// tuneReport is a part of what tune -o json prints.
type tuneReport struct {
	RTT, Fsync measure // the longest of each
	Timing     struct{ HeartbeatInterval, ElectionTimeout seconds }
	Facts      struct {
		RTTs []struct {
			From, To, Method string
			P50              measure
			Samples          int
			Unreliable       bool
		}
	}
}

// enoughSamples is how many tune needs to base its advice on a measurement.
const enoughSamples = 30

// roundTrip returns the round trip between the leader and a member. reliable is false only if tune says so.
func (r tuneReport) roundTrip(member string) (measured time.Duration, reliable bool) {
	for _, rtt := range r.Facts.RTTs {
		if rtt.Method == "readindex" && (rtt.From == member || rtt.To == member) {
			return rtt.P50.Value.duration(), !rtt.Unreliable && rtt.Samples >= enoughSamples
		}
	}
	return 0, true
}

// check compares the measurement and the advice with the real delay. The rules are those of etcd.io/docs,
// "Tuning": a heartbeat interval of 0.5 to 1.5 round trips, and an election timeout of at least ten.
func (r tuneReport) check(measured, delay time.Duration) error {
	if (measured - delay).Abs() > delay*15/100 { // the accuracy that tune promises
		return fmt.Errorf("tune measured a round trip of %s, but it is %s", measured, delay)
	}
	// On a busy machine, the disk or another link may be slower than the delay, and need longer timeouts.
	slowest := max(delay, r.RTT.Value.duration()) + r.Fsync.Value.duration()
	if heartbeat := r.Timing.HeartbeatInterval.duration(); heartbeat < delay/2 || heartbeat > slowest*3/2 {
		return fmt.Errorf("tune suggests a heartbeat interval of %s for a round trip of %s", heartbeat, delay)
	}
	if election := r.Timing.ElectionTimeout.duration(); election < 10*min(measured, delay) || election > 20*slowest {
		return fmt.Errorf("tune suggests an election timeout of %s for a round trip of %s", election, delay)
	}
	return nil
}

// content is everything in etcd at a revision.
type content struct {
	revision int64
	keys     map[string][]byte
}

func readContent(ctx context.Context, kv clientv3.KV) (content, error) {
	response, err := kv.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		return content{}, fmt.Errorf("read all keys: %w", err)
	}
	c := content{revision: response.Header.Revision, keys: map[string][]byte{}}
	for _, kv := range response.Kvs {
		c.keys[string(kv.Key)] = kv.Value
	}
	return c, nil
}

// check returns an error unless c has the same keys and values as want.
func (c content) check(want content) error {
	for _, key := range slices.Sorted(maps.Keys(want.keys)) {
		switch value, ok := c.keys[key]; {
		case !ok:
			return fmt.Errorf("%s is missing", key)
		case !bytes.Equal(value, want.keys[key]):
			return fmt.Errorf("%s has changed", key)
		}
	}
	if len(c.keys) != len(want.keys) {
		return fmt.Errorf("there are %d keys instead of %d", len(c.keys), len(want.keys))
	}
	return nil
}

// compare returns an error unless each member has the keys and values of want.
func (c *cluster) compare(ctx context.Context, want content) error {
	for _, m := range c.members {
		got, err := readContent(ctx, m.client)
		if err == nil {
			err = got.check(want)
		}
		if err != nil {
			return fmt.Errorf("on %s: %w", m.name, err)
		}
	}
	return nil
}

// checkSnapshot reads a snapshot with the code of "etcdutl snapshot status".
func checkSnapshot(path string, want content) error {
	status, err := snapshot.NewV3(zap.NewNop()).Status(path)
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	if status.Revision != want.revision || status.TotalKey != len(want.keys) {
		return fmt.Errorf("the snapshot has %d keys at revision %d, but etcd has %d at revision %d", status.TotalKey, status.Revision, len(want.keys), want.revision)
	}
	return nil
}

// checkEncrypted returns an error unless the archive has a base and a segment, and all of them have age's
// header. To look for a password in them would prove nothing, because they are compressed too.
func checkEncrypted(archive string) error {
	kinds := map[string]bool{}
	err := filepath.WalkDir(archive, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		kind, _, _ := strings.Cut(entry.Name(), "-")
		if ending := filepath.Ext(path); kind != "base" && kind != "seg" || ending == ".info" || ending == ".tmp" {
			return nil
		}
		kinds[kind] = true
		data, err := os.ReadFile(path)
		if err == nil && !bytes.Contains(data, []byte("age-encryption.org/v1\n")) {
			return fmt.Errorf("%s is not encrypted", entry.Name())
		}
		return err
	})
	if err == nil && len(kinds) != 2 {
		return errors.New("the archive lacks a base or a segment")
	}
	return err
}

// change is a part of a line of tail -o json.
type change struct{ Verb, Key string }

// checkDeletions returns an error unless found are exactly the deletions of objects.
func checkDeletions(found []change, objects []object) error {
	for _, o := range objects {
		if !slices.Contains(found, change{"delete", o.key()}) {
			return fmt.Errorf("tail did not find the deletion of %s", o.key())
		}
	}
	if len(found) != len(objects) {
		return fmt.Errorf("tail found %d deletions instead of %d", len(found), len(objects))
	}
	return nil
}
