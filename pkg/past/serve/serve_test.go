package serve_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/serve"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

var update = flag.Bool("update", false, "write testdata/*.txt again")

var pods = schema.GroupVersionResource{Version: "v1", Resource: "pods"}

// sources are where the cluster of testdata is read from.
var sources = map[string]func(*testing.T) *serve.Server{
	"etcd":    func(t *testing.T) *serve.Server { s, _ := start(t); return s },
	"archive": startArchived,
}

// start serves the cluster of testdata. What came after its revision must not be seen.
func start(t *testing.T) (*serve.Server, *etcdtest.Server) {
	t.Helper()
	server := etcdtest.StartServer(t)
	revision := fill(t, server, objects(t, "objects.yaml", "custom.yaml"))
	return serveAt(t, server, revision), server
}

// fill writes objects, followed by changes that must not be visible.
func fill(t *testing.T, server *etcdtest.Server, objects []runtime.Object) int64 {
	t.Helper()
	for _, o := range objects {
		testStore(t, server, o)
	}
	revision := server.Revision(t)
	server.Delete(t, "/registry/pods/shop/web-1")
	server.Put(t, "/registry/pods/shop/web-2", "not decodable")
	return revision
}

// startArchived serves the same cluster from an archive: half of it is in the base, half in the changes.
func startArchived(t *testing.T) *serve.Server {
	t.Helper()
	server, all := etcdtest.StartServer(t), objects(t, "objects.yaml", "custom.yaml")
	for _, o := range all[:len(all)/2] {
		testStore(t, server, o)
	}
	stored, err := archiveIn(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	based, captured, ended := make(chan bool, 1), make(chan segment.Revision, 1000), make(chan error, 1)
	go func() {
		ended <- backup.Follow(ctx, backup.ArchiveOptions{
			Archive: stored, Sources: []etcd.Source{{Name: "m0", Client: open(t, server)}}, Every: time.Hour, Flush: 100 * time.Millisecond,
			ScratchDir: t.TempDir(), Random: rand.Uint32, OnNotice: func(n backup.Notice) {
				if n.Base != nil {
					based <- true
				}
				if n.Segment != nil {
					captured <- n.Segment.Summary.Last
				}
			},
		})
	}()
	select {
	case <-based:
	case err := <-ended:
		t.Fatal(err)
	}
	revision := fill(t, server, all[len(all)/2:])
	for last := segment.Revision(0); int64(last) < server.Revision(t); {
		select {
		case last = <-captured:
		case err := <-ended:
			t.Fatal(err)
		}
	}
	cancel()
	<-ended //nolint:errcheck // it was canceled
	records, err := openArchive(t.Context(), stored, archive.When{Revision: segment.Revision(revision)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { records.Close() })
	return serveFrom(t, records, revision)
}

// openArchive reads a moment of the only timeline.
func openArchive(ctx context.Context, stored *store.Archive, when archive.When) (*past.Records, error) {
	timelines, err := stored.Timelines(ctx)
	if err != nil {
		return nil, err
	}
	contents, err := stored.Contents(ctx, timelines[0])
	if err != nil {
		return nil, err
	}
	plan, err := archive.Plan(ctx, stored, contents, when)
	if err != nil {
		return nil, err
	}
	return past.OpenArchive(ctx, stored, plan, "")
}

// archiveIn is an archive that is not encrypted.
func archiveIn(ctx context.Context, dir string) (*store.Archive, error) {
	bucket, err := store.OpenBucket(ctx, dir, true)
	if err != nil {
		return nil, err
	}
	return store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, store.Keys{})
}

func open(t *testing.T, server *etcdtest.Server) *etcd.Client {
	t.Helper()
	client, err := etcd.Open(etcd.Endpoint{Name: "test", URL: "http://" + server.Etcd.Clients[0].Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

func serveAt(t *testing.T, server *etcdtest.Server, revision int64) *serve.Server {
	t.Helper()
	return serveFrom(t, past.Live{Client: open(t, server)}, revision)
}

func serveFrom(t *testing.T, source past.Source, revision int64) *serve.Server {
	t.Helper()
	s, err := serve.Start(t.Context(), serve.Options{
		Source: source, Revision: revision, Name: "14:00", Prefix: "/registry/", Namespace: "shop",
		Time: time.Date(2026, 12, 17, 14, 0, 0, 0, time.UTC),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// objects reads the objects in testdata, using Go types for the built-in ones.
func objects(t *testing.T, files ...string) (objects []runtime.Object) {
	t.Helper()
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			o, _, err := scheme.Codecs.UniversalDeserializer().Decode([]byte(document), nil, nil)
			if runtime.IsNotRegisteredError(err) {
				var encoded []byte
				if encoded, err = yaml.YAMLToJSON([]byte(document)); err == nil {
					o, err = runtime.Decode(unstructured.UnstructuredJSONScheme, encoded)
				}
			}
			if err != nil {
				t.Fatalf("%v in\n%s", err, document)
			}
			objects = append(objects, o)
		}
	}
	return objects
}

func testStore(t *testing.T, server *etcdtest.Server, o runtime.Object) {
	t.Helper()
	server.Put(t, keyOf(t, o), string(registrytest.Stored(t, o)))
}

func keyOf(t *testing.T, o runtime.Object) string {
	t.Helper()
	metadata, err := meta.Accessor(o)
	if err != nil {
		t.Fatal(err)
	}
	resource := resourceOf(o)
	return registry.Key("/registry", resource.Group, registry.Object{Resource: resource.Resource, Namespace: metadata.GetNamespace(), Name: metadata.GetName()})
}

func resourceOf(o runtime.Object) schema.GroupVersionResource {
	resource, _ := meta.UnsafeGuessKindToResource(o.GetObjectKind().GroupVersionKind())
	return resource
}

func config(t *testing.T, s *serve.Server) *rest.Config {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", s.Kubeconfig())
	if err != nil {
		t.Fatal(err)
	}
	return config
}

func golden(t *testing.T, file, got string) {
	t.Helper()
	file = filepath.Join("testdata", file)
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); diff != "" {
		t.Errorf("%s (-want +got; -update writes it):\n%s", file, diff)
	}
}

// The golden file is the output of Kubernetes 1.37's printers for the same objects.
func TestTables(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	client := kubernetes.NewForConfigOrDie(config(t, s)).RESTClient()
	var got strings.Builder
	seen := map[schema.GroupVersionResource]bool{}
	for _, o := range objects(t, "objects.yaml") {
		resource := resourceOf(o)
		if seen[resource] {
			continue
		}
		seen[resource] = true
		path := "/apis/" + resource.Group + "/" + resource.Version
		if resource.Group == "" {
			path = "/api/v1"
		}
		answer, err := client.Get().AbsPath(path, resource.Resource).SetHeader("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io").DoRaw(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var table metav1.Table
		if err := json.Unmarshal(answer, &table); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&got, "\n%s\n", resource.GroupResource())
		for _, column := range table.ColumnDefinitions {
			fmt.Fprintf(&got, "%s%s | ", strings.Repeat("+", int(column.Priority)), column.Name)
		}
		for _, row := range table.Rows {
			got.WriteString("\n  ")
			for _, cell := range row.Cells {
				fmt.Fprintf(&got, "%v | ", cell)
			}
		}
		got.WriteString("\n")
	}
	golden(t, "tables.txt", got.String())
}

// client-go's informers wait for the bookmark that ends the first events.
func TestInformer(t *testing.T) {
	t.Parallel()
	for name, start := range sources {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testInformer(t, start(t))
		})
	}
}

func testInformer(t *testing.T, s *serve.Server) {
	t.Helper()
	client := dynamic.NewForConfigOrDie(config(t, s))
	factory := dynamicinformer.NewDynamicSharedInformerFactory(client, 0)
	informer := factory.ForResource(pods)
	informer.Informer()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	factory.Start(ctx.Done())
	factory.WaitForCacheSync(ctx.Done())
	all, err := informer.Lister().List(labels.SelectorFromSet(labels.Set{"app": "web"}))
	if err != nil || len(all) != 2 {
		t.Errorf("%d pods, %v", len(all), err)
	}

	yes, wait := true, int64(2)
	begun := time.Now()
	events, err := client.Resource(pods).Namespace("shop").Watch(ctx, metav1.ListOptions{
		SendInitialEvents: &yes, AllowWatchBookmarks: true, ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan,
		LabelSelector: "app=web", TimeoutSeconds: &wait,
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for event := range events.ResultChan() {
		o := event.Object.(*unstructured.Unstructured)
		got = append(got, string(event.Type)+" "+cmp.Or(o.GetName(), o.GetAnnotations()[metav1.InitialEventsAnnotationKey]))
	}
	if diff := gocmp.Diff([]string{string(watch.Added) + " web-1", string(watch.Added) + " web-2", string(watch.Bookmark) + " true"}, got); diff != "" {
		t.Error(diff)
	}
	if took := time.Since(begun); took < time.Second {
		t.Errorf("the watch ended after %s", took)
	}
}

func TestPages(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	client := dynamic.NewForConfigOrDie(config(t, s)).Resource(pods)
	whole, err := client.List(t.Context(), metav1.ListOptions{FieldSelector: "status.phase!=Failed"})
	if err != nil {
		t.Fatal(err)
	}
	var paged []unstructured.Unstructured
	options := metav1.ListOptions{FieldSelector: "status.phase!=Failed", Limit: 3}
	for {
		page, err := client.List(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		if len(page.Items) > 3 {
			t.Fatalf("a page of %d", len(page.Items))
		}
		paged = append(paged, page.Items...)
		if options.Continue = page.GetContinue(); options.Continue == "" {
			break
		}
	}
	if diff := gocmp.Diff(whole.Items, paged); diff != "" || len(paged) != 8 {
		t.Errorf("%d pods: %s", len(paged), diff)
	}
	options.Continue = "L3JlZ2lzdHJ5L3NlY3JldHMvc2hvcC9h" // /registry/secrets/shop/a
	if _, err := client.List(t.Context(), options); err == nil {
		t.Error("the token of another list was taken")
	}
}

func TestReview(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	client := kubernetes.NewForConfigOrDie(config(t, s)).AuthorizationV1().SelfSubjectAccessReviews()
	for verb, want := range map[string]bool{"list": true, "create": false} {
		review, err := client.Create(t.Context(), &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
			ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: verb, Resource: "pods"},
		}}, metav1.CreateOptions{})
		if err != nil || review.Status.Allowed != want {
			t.Errorf("%s: %+v, %v", verb, review, err)
		}
	}
}

// An error must never look like an empty list.
func TestErrors(t *testing.T) {
	t.Parallel()
	server := etcdtest.StartServer(t)
	server.Put(t, "/registry/secrets/shop/a", "k8s:enc:aescbc:v1:key1:\x00\x01")
	server.Put(t, "/registry/pods/shop/a", "k8s\x00damaged")
	revision := server.Revision(t)
	s := serveAt(t, server, revision)
	client := dynamic.NewForConfigOrDie(config(t, s))
	list := func(resource string) string {
		_, err := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: resource}).List(t.Context(), metav1.ListOptions{})
		return fmt.Sprint(err)
	}
	if got, want := list("secrets"), "secrets are encrypted in etcd, and can't be read without the API server's key"; got != want {
		t.Errorf("%s; want %s", got, want)
	}
	if got, want := list("pods"), "read /registry/pods/shop/a: the value is damaged: "; !strings.HasPrefix(got, want) {
		t.Errorf("%s; want %s", got, want)
	}
	_, err := kubernetes.NewForConfigOrDie(config(t, s)).RESTClient().Get().AbsPath("/openapi/v3").DoRaw(t.Context()) // kubectl explain
	if got, want := fmt.Sprint(err), "etcd does not store the API's schemas: run this command against the cluster itself"; got != want {
		t.Errorf("%s; want %s", got, want)
	}
	server.Put(t, "x", "y")
	server.Compact(t, server.Revision(t))
	if got, want := list("configmaps"), "etcd no longer remembers the cluster as it was at 14:00: "; !strings.HasPrefix(got, want) {
		t.Errorf("%s; want %s", got, want)
	}
}

// Others on the machine can reach the port, and see the folder's name.
func TestSecrecy(t *testing.T) {
	needs.Unix(t, "file modes")
	t.Parallel()
	s := serveAt(t, etcdtest.StartServer(t), 1)
	for path, want := range map[string]fs.FileMode{s.Kubeconfig(): 0o600, filepath.Dir(s.Kubeconfig()): 0o700 | fs.ModeDir} {
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%s: %v, %v; want %v", path, info.Mode(), err, want)
		}
	}
	stranger := config(t, s)
	for _, token := range []string{"", "wrong"} {
		stranger.BearerToken = token
		client, err := rest.HTTPClientFor(stranger)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := client.Get(stranger.Host + "/api/v1/secrets")
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusUnauthorized {
			t.Errorf("token %q: %s", token, answer.Status)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Dir(s.Kubeconfig())); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the folder is still there: %v", err)
	}
}

// The Leases tell which revision a time means, and what time it was at a revision.
func TestMoment(t *testing.T) {
	t.Parallel()
	server := etcdtest.StartServer(t)
	begin := time.Date(2026, 12, 17, 14, 0, 0, 0, time.UTC)
	var revisions []int64
	for i := range 5 {
		lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: begin.Add(time.Duration(i) * time.Minute)}}}
		server.Put(t, "/registry/leases/kube-system/kube-scheduler", string(registrytest.Stored(t, lease)))
		revisions = append(revisions, server.Revision(t))
	}
	client, err := etcd.Open(etcd.Endpoint{Name: "test", URL: "http://" + server.Etcd.Clients[0].Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for _, asked := range []serve.Options{{Revision: revisions[2]}, {Time: begin.Add(2 * time.Minute)}} {
		asked.Source, asked.Prefix = past.Live{Client: client}, "/registry/"
		s, err := serve.Start(t.Context(), asked)
		if err != nil {
			t.Fatal(err)
		}
		if s.Revision != revisions[2] || !s.Time.Equal(begin.Add(2*time.Minute)) {
			t.Errorf("revision %d at %s; want %d at 14:02", s.Revision, s.Time, revisions[2])
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
