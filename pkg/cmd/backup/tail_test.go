package backup

import (
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestTailLeadsToUndelete(t *testing.T) {
	for name, test := range map[string]struct{ deleted, namespace, archive, output, want string }{
		"an owner":           {deleted: "deployments/shop/web replicasets/shop/web-1 pods/shop/web-1-a", want: "deployments/web -n shop"},
		"a namespace":        {deleted: "secrets/shop/a namespaces/shop secrets/blog/b", want: "namespaces/shop"},
		"a hidden namespace": {deleted: "secrets/shop/a namespaces/shop namespaces/blog", namespace: "shop", want: "namespaces/shop"},
		"a definition":       {deleted: "apiextensions.k8s.io/customresourcedefinitions/carts.a.io secrets/shop/a", want: "customresourcedefinitions.apiextensions.k8s.io/carts.a.io"},
		"quotes":             {deleted: "clusterroles/a;b", archive: "my backups", want: "'clusterroles/a;b' --archive 'my backups'"},
		"transient":          {deleted: "events/shop/a leases/shop/a"},
		"not shown":          {deleted: "secrets/blog/b", namespace: "shop"},
		"JSON":               {deleted: "namespaces/shop", output: "json"},
	} {
		s, _, errOut := clitest.NewSession(nil)
		s.Output, s.Color, s.HintFlags.Cluster = test.output, "never", []string{"--context", "prod"}
		if err := s.Complete(); err != nil {
			t.Fatal(err)
		}
		o := &tailOptions{Target: cli.NewTarget(s), namespace: test.namespace, spec: source.Spec{Archive: source.Archive{Location: test.archive}}}
		for key := range strings.FieldsSeq(test.deleted) {
			record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("/registry/" + key)})
			if err != nil {
				t.Fatal(err)
			}
			if err := o.print(segment.Change{Events: []segment.Event{{Tombstone: true, Record: record}}}); err != nil {
				t.Fatal(err)
			}
		}
		o.hintUndelete()
		if test.want != "" {
			test.want += " --context prod\n"
		}
		if _, got, _ := strings.Cut(errOut.String(), "kubectl etcd undelete "); got != test.want {
			t.Errorf("%s: got %q, want %q", name, errOut, test.want)
		}
	}
}

// An archive can hold several etcds, and the argument chooses one as --etcd does.
func TestTailReadsTheNamedEtcd(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	o := &tailOptions{Target: cli.NewTarget(s), now: time.Now}
	o.Location = "backups"
	if err := o.complete([]string{"events"}); err != nil || o.spec.Archive.Etcd != "events" {
		t.Errorf("it reads etcd %q: %v", o.spec.Archive.Etcd, err)
	}
}

// The first deletion comes before any key that shows the prefix.
func TestTailWithAnotherPrefix(t *testing.T) {
	for prefix, want := range map[string]int{"": 1, "a/b": 2} {
		s, out, errOut := clitest.NewSession(nil)
		o := &tailOptions{Target: cli.NewTarget(s), ArchiveFlags: cli.ArchiveFlags{Location: "archive"}, namespace: "shop", prefix: prefix, now: time.Now}
		if err := errors.Join(s.Complete(), o.complete(nil)); err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"pods/shop/early", "masterleases/10.0.0.1", "pods/shop/late", "pods/other/late"} {
			record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("/a/b/" + key)})
			if err := errors.Join(err, o.print(segment.Change{Events: []segment.Event{{Tombstone: true, Record: record}}})); err != nil {
				t.Fatal(err)
			}
		}
		o.noteUnmatched()
		if missed := prefix == ""; (len(s.Shortfalls()) > 0) != missed {
			t.Errorf("prefix %q: the shortfalls are %v", prefix, s.Shortfalls())
		}
		if strings.Count(out.String(), "pods shop/") != want || strings.Contains(errOut.String(), "--etcd-prefix KEY-PREFIX") != (prefix == "") {
			t.Errorf("prefix %q:\n%s%s", prefix, out, errOut)
		}
	}
}

// The advice to start later must not start after --until.
func TestTailFromTooFarBack(t *testing.T) {
	typed := command.Flags{Typed: command.Line{Command: []string{"tail"}, Flags: [][]string{{"--since", "1"}, {"--until", "END"}}}}
	for last, keeps := range map[segment.Revision]bool{100: false, 24_999: false, 25_000: true} {
		refused, ok := errors.AsType[*command.HintedError]((&replay{last: last, head: 30_000}).checkDistance())
		if !ok {
			t.Fatal("30,000 changes are replayed")
		}
		if got := refused.Hints[0].With(typed).String(); !strings.Contains(got, "revision 25000") || strings.Contains(got, "--until END") != keeps {
			t.Errorf("--until %d: %s", last, got)
		}
	}
	if err := (&replay{after: 20_000, head: 30_000}).checkDistance(); err != nil {
		t.Error(err)
	}
}
