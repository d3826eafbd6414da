package backup

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// shown is one line of the output.
type shown struct {
	Revision  int64     `json:"revision"`
	Time      time.Time `json:"time"`
	After     time.Time `json:"notBefore"`
	Verb      string    `json:"verb"` // create, update, delete
	Resource  string    `json:"resource,omitempty"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name,omitempty"`
	Key       string    `json:"key"`
	KeyBase64 []byte    `json:"keyBase64,omitempty"` // if the key is not text
	Version   int64     `json:"version,omitempty"`
	Lease     string    `json:"lease,omitempty"`
	Size      int       `json:"size"`   // bytes of the value
	Before    int64     `json:"before"` // the revision just before it, to restore
}

// print shows the events of a change that match the flags.
func (o *tailOptions) print(record segment.Record) error {
	change, ok := record.(segment.Change)
	if !ok {
		return nil
	}
	for _, e := range change.Events {
		line, err := newShown(change, e)
		if err != nil {
			return err
		}
		if !strings.HasPrefix(line.Key, o.prefix) || line.Key == past.ClockKey || line.Key == past.CoverageKey {
			continue
		}
		o.name(&line)
		if e.Tombstone {
			o.rememberDeletion(line)
		}
		if !o.wants(line) {
			continue
		}
		if err := o.write(line); err != nil {
			return err
		}
	}
	return nil
}

// name adds the object of a line's key.
func (o *tailOptions) name(line *shown) {
	o.prefixes.Learn(line.Key)
	object, ok := o.prefixes.Parse(line.Key)
	filters := len(o.resources) > 0 || o.namespace != "" || o.object != ""
	if ok {
		line.Resource, line.Namespace, line.Name = object.ResourceName(), object.Namespace, object.Name
	} else if filters && o.unmatched == "" && o.prefix == "" && strings.Count(line.Key, "/") > 2 {
		o.unmatched = line.Key
	}
}

// rememberDeletion keeps the last deletion of the highest rank. The namespace of that object counts even if it is not
// shown, because the object can't come back without it.
func (o *tailOptions) rememberDeletion(line shown) {
	object, _ := o.prefixes.Parse(line.Key)
	itsNamespace := object == registry.Object{Resource: "namespaces", Name: o.lost.Namespace}
	if itsNamespace || o.wants(line) && cli.DeletionRank(object) >= max(1, cli.DeletionRank(o.lost)) {
		o.lost = object
	}
}

func newShown(c segment.Change, e segment.Event) (shown, error) {
	var kv mvccpb.KeyValue
	if err := proto.Unmarshal(e.Record, &kv); err != nil {
		return shown{}, fmt.Errorf("read revision %d: %w", c.Revision, err)
	}
	line := shown{
		Revision: int64(c.Revision), Time: c.Upper.UTC(), After: c.Lower.UTC(), Verb: "update",
		Key: string(kv.Key), Version: kv.Version, Size: len(kv.Value), Before: int64(c.Revision) - 1,
	}
	switch {
	case e.Tombstone:
		line.Verb = "delete"
	case kv.Version == 1:
		line.Verb = "create"
	}
	if kv.Lease != 0 {
		line.Lease = fmt.Sprintf("%x", uint64(kv.Lease))
	}
	if !utf8.Valid(kv.Key) {
		line.KeyBase64 = kv.Key
	}
	return line, nil
}

func (o *tailOptions) wants(line shown) bool {
	if o.deletes && line.Verb != "delete" {
		return false
	}
	if len(o.resources) > 0 && !slices.Contains(o.resources, line.Resource) {
		return false
	}
	if o.namespace != "" && line.Namespace != o.namespace {
		return false
	}
	if o.object == "" {
		return true
	}
	matched, _ := path.Match(o.object, line.Name) // complete has checked the pattern
	return matched
}

func (o *tailOptions) write(line shown) error {
	if o.Format.Structured() {
		b, err := json.Marshal(line)
		if err == nil {
			_, err = render.Raw(o.Stdout()).Write(append(b, '\n'))
		}
		return err
	}
	object := line.Key
	if line.Resource != "" && len(o.prefixes) < 2 { // or only the key shows whose object it is
		object = line.Resource + " " + strings.TrimPrefix(line.Namespace+"/"+line.Name, "/")
	}
	screen := o.Screen()
	if !screen.TTY {
		screen.Named() // a program expects a change in each line
	}
	viewChange(screen, line, object)
	return screen.Flush()
}

// viewChange shows one change. Its own revision and the milliseconds are for pipes and -o wide.
func viewChange(s *render.Screen, line shown, object string) {
	when, width, revision := s.When(line.Time), 0, ""
	if !s.TTY || s.Wide {
		when, width, revision = cli.TimeText(line.Time), len(cli.TimeText(s.Now)), fmt.Sprintf("%10d  ", line.Revision)
	}
	if line.Time.IsZero() {
		when = fmt.Sprintf("%-*s", width, "time not recorded")
	}
	s.Line(
		render.Cell{Text: when + "  " + revision, Tone: render.Dim},
		render.Cell{Text: line.Verb + "  ", Tone: map[string]render.Tone{"delete": render.Bad, "create": render.Good}[line.Verb]},
		render.Cell{Text: object},
		render.Cell{Text: fmt.Sprintf("  before: %d", line.Before), Tone: render.Dim},
	)
}
