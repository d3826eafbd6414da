//go:build linux

package lab

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/grpclog"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

const (
	// renewEvery is how often a node's Lease is renewed. A real kubelet takes 10 s.
	renewEvery = 2 * time.Second
	etcdLimit  = 5 * time.Second
	// checkLimit is the default of --etcd-healthcheck-timeout and --etcd-readycheck-timeout.
	checkLimit = 2 * time.Second
)

// Encode returns an object as an API server stores it.
func Encode(object runtime.Object) string {
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	object.GetObjectKind().SetGroupVersionKind(must(kinds, err)[0])
	var stored bytes.Buffer
	return must(&stored, protobuf.NewSerializer(scheme.Scheme, scheme.Scheme).Encode(object, &stored)).String()
}

// Meta returns the metadata of a new object.
func Meta(namespace, name string) metav1.ObjectMeta {
	id := make([]byte, 16)
	_, _ = rand.Read(id) // it never fails
	uid := fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	return metav1.ObjectMeta{Namespace: namespace, Name: name, UID: types.UID(uid), CreationTimestamp: metav1.Now()}
}

// NodeObject returns a Node as its kubelet registers it. kubeadm adds the label of the control plane later.
func NodeObject(name, address string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: Meta("", name), Status: corev1.NodeStatus{
		Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}, {Type: corev1.NodeHostName, Address: name}},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
	}}
	node.Labels = map[string]string{corev1.LabelHostname: name}
	return node
}

// apiServer stands in for an API server, and for what the kubelet and the scheduler write through it. It keeps
// everything in etcd, so it works only if a real one could.
type apiServer struct {
	node, address string
	etcd          *clientv3.Client
	k3s           *k3s // in which it runs, with a scheduler; nil in a pod
}

// runAPIServer returns only if it fails.
func runAPIServer(args []string) (err error) {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, grpcWarnings{}, io.Discard))
	flags := map[string]string{}
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		flags[name] = value
	}
	var s apiServer
	if s.node, s.address, err = identity(); err != nil {
		return err
	}
	if s.etcd, err = etcdClient(flags["etcd-servers"], flags["etcd-cafile"], flags["etcd-certfile"], flags["etcd-keyfile"]); err != nil {
		return err
	}
	return s.serve(flags["secure-port"], flags["tls-cert-file"], flags["tls-private-key-file"])
}

func (s *apiServer) serve(port, certificate, key string) error {
	go s.report()
	server := &http.Server{Addr: ":" + port, Handler: s.routes(), TLSConfig: &tls.Config{
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return loadCertificate(certificate, key)
		},
	}}
	return server.ListenAndServeTLS("", "")
}

// loadCertificate is called for each connection, as in the real API server.
func loadCertificate(certificate, key string) (*tls.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(certificate, key)
	return &pair, err
}

// etcdClient returns a client of servers, which have commas between them. The other arguments are files.
func etcdClient(servers, ca, certificate, key string) (*clientv3.Client, error) {
	authority, err := os.ReadFile(ca)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return loadCertificate(certificate, key)
	}}
	config.RootCAs.AppendCertsFromPEM(authority)
	soon := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second / 2, Multiplier: 1, MaxDelay: time.Second}, MinConnectTimeout: etcdLimit}
	return clientv3.New(clientv3.Config{
		Endpoints: strings.Split(servers, ","), TLS: config, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithConnectParams(soon)},
	})
}

// report renews the node's Lease for ever, and now and then registers what is missing.
func (s *apiServer) report() {
	lease := &coordinationv1.Lease{ObjectMeta: Meta(corev1.NamespaceNodeLease, s.node), Spec: coordinationv1.LeaseSpec{HolderIdentity: &s.node, LeaseDurationSeconds: new(int32(40))}}
	for renewed := 0; ; time.Sleep(renewEvery) {
		ctx, cancel := context.WithTimeout(context.Background(), etcdLimit)
		err := s.noteEmptiness(ctx)
		if err == nil && renewed%5 == 0 {
			err = s.register(ctx)
		}
		if err == nil && renewed == 0 && s.k3s != nil { // k3s writes its own manifests in place, once the API server is ready
			err = errors.Join(os.MkdirAll(k3sServer+"/manifests", 0o700), os.WriteFile(k3sServer+"/manifests/rolebindings.yaml", nil, 0o600))
		}
		if lease.Spec.RenewTime = new(metav1.NowMicro()); err == nil {
			_, err = s.etcd.Put(ctx, "/registry/leases/kube-node-lease/"+s.node, Encode(lease))
		}
		cancel()
		if renewed++; err != nil {
			renewed = 0
			logError("status.go:71", "Unhandled Error", err)
		}
	}
}

// noteEmptiness leaves a trace for the judge if etcd lacks the cluster's objects.
func (s *apiServer) noteEmptiness(ctx context.Context) error {
	found, err := s.etcd.Get(ctx, judge.Prefix+"kube-system/kube-root-ca.crt", clientv3.WithCountOnly())
	if err != nil || found.Count > 0 {
		return err
	}
	earlier, _ := os.ReadFile(judge.EmptyLog) // it may be the first time
	return write(judge.EmptyLog, fmt.Appendln(earlier, time.Now().Format(time.RFC3339)), 0o644)
}

// register writes the system's namespaces, the Node, and the mirror pods of its manifests.
func (s *apiServer) register(ctx context.Context) (err error) {
	for _, name := range []string{metav1.NamespaceDefault, metav1.NamespaceSystem, metav1.NamespacePublic, corev1.NamespaceNodeLease} {
		err = errors.Join(err, s.ensure(ctx, "/registry/namespaces/"+name, name, &corev1.Namespace{ObjectMeta: Meta("", name)}))
	}
	node, mark := NodeObject(s.node, s.address), s.node
	if s.k3s != nil {
		s.k3s.mark(node)
		mark = s.k3s.name
	} else if stored, err := s.etcd.Get(ctx, "/registry/minions/"+s.node); err == nil && len(stored.Kvs) > 0 {
		mark = s.address // a kubelet reports a new one, and keeps the labels
		if bytes.Contains(stored.Kvs[0].Value, []byte(ControlPlaneLabel)) {
			node.Labels[ControlPlaneLabel] = ""
		}
	}
	err = errors.Join(err, s.ensure(ctx, "/registry/minions/"+s.node, mark, node))
	for _, name := range []string{Etcd, APIServer, controllerManager, scheduler} {
		var pod corev1.Pod
		text, missing := os.ReadFile(Manifest(name))
		if missing != nil || yaml.Unmarshal(text, &pod) != nil {
			continue
		}
		meta, hash := Meta(pod.Namespace, name+"-"+s.node), podUID(text)
		meta.Labels, meta.Annotations = pod.Labels, pod.Annotations
		meta.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: s.node, Controller: new(true)}}
		for key, value := range map[string]string{"hash": hash, "mirror": hash, "source": "file"} {
			metav1.SetMetaDataAnnotation(&meta, "kubernetes.io/config."+key, value)
		}
		pod.ObjectMeta, pod.Spec.NodeName, pod.Status = meta, s.node, corev1.PodStatus{Phase: corev1.PodRunning, HostIP: s.address, PodIP: s.address}
		err = errors.Join(err, s.ensure(ctx, podKey(pod.Namespace, pod.Name), hash, &pod))
	}
	return err
}

// ensure stores an object, unless the stored one contains mark.
func (s *apiServer) ensure(ctx context.Context, key, mark string, object runtime.Object) error {
	stored, err := s.etcd.Get(ctx, key)
	if err != nil || len(stored.Kvs) > 0 && bytes.Contains(stored.Kvs[0].Value, []byte(mark)) {
		return err
	}
	var revision int64
	if len(stored.Kvs) > 0 {
		revision = stored.Kvs[0].ModRevision
	}
	_, err = s.etcd.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(clientv3.OpPut(key, Encode(object))).Commit()
	return err
}

func podKey(namespace, name string) string { return "/registry/pods/" + namespace + "/" + name }

var (
	errNotFound    = apiserver.Error(http.StatusNotFound, "not found")
	errUnsupported = apiserver.Error(http.StatusMethodNotAllowed, "not supported")
)

// routes has the health checks, and enough about pods to create one and see it scheduled.
func (s *apiServer) routes() http.Handler {
	api := apiserver.New()
	api.Handle("/", http.NotFound) // it has no discovery, and no other objects
	handle := func(pattern string, answer func(ctx context.Context, r *http.Request, key string) (runtime.Object, error)) {
		api.Answer(pattern, func(r *http.Request) (string, error) {
			ctx, cancel := context.WithTimeout(r.Context(), etcdLimit)
			defer cancel()
			object, err := answer(ctx, r, podKey(r.PathValue("namespace"), r.PathValue("name")))
			if err != nil {
				return "", err
			}
			return apiserver.Encode(object), nil
		})
	}
	for _, path := range []string{"/readyz", "/livez", "/healthz"} {
		api.Handle("GET "+path, s.checkHealth)
	}
	for _, path := range []string{"/api/v1/pods", "/api/v1/nodes/{node}/proxy/runningpods/"} {
		handle("GET "+path, s.listPods)
	}
	handle("PATCH /api/v1/nodes/{name}", func(context.Context, *http.Request, string) (runtime.Object, error) {
		return NodeObject(s.node, s.address), nil // only a real kubeadm reads its annotation
	})
	handle("DELETE /api/v1/nodes/{name}", s.deleteNode)
	const pods = "/api/v1/namespaces/{namespace}/pods"
	for _, path := range []string{"/api/v1/nodes/{name}", pods} { // "not found" would be a statement about the cluster
		api.Answer(path, func(*http.Request) (string, error) { return "", errUnsupported })
	}
	handle("GET "+pods, func(ctx context.Context, r *http.Request, key string) (runtime.Object, error) {
		if !strings.HasPrefix(r.URL.Query().Get("fieldSelector"), "metadata.name=") { // an empty list would deny the mirror pods
			return nil, errUnsupported
		}
		return s.listPods(ctx, r, key)
	})
	handle("POST "+pods, s.createPod)
	handle("GET "+pods+"/{name}", s.getPod)
	handle("DELETE "+pods+"/{name}", func(ctx context.Context, r *http.Request, key string) (runtime.Object, error) {
		pod, err := s.getPod(ctx, r, key)
		if err == nil {
			_, err = s.etcd.Delete(ctx, key)
		}
		return pod, err
	})
	return api
}

// checkHealth answers as k8s.io/apiserver does (pkg/server/healthz, handleRootHealth).
func (s *apiServer) checkHealth(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), checkLimit)
	defer cancel()
	name := strings.TrimPrefix(r.URL.Path, "/")
	switch _, err := s.etcd.Get(ctx, "/registry/health"); {
	case err != nil:
		http.Error(w, "[+]ping ok\n[-]etcd failed: reason withheld\n"+name+" check failed", http.StatusInternalServerError)
	case r.URL.Query().Has("verbose"):
		_, _ = io.WriteString(w, "[+]ping ok\n[+]etcd ok\n"+name+" check passed\n")
	default:
		_, _ = io.WriteString(w, "ok")
	}
}

// listPods reads etcd. No other pods than static ones run here, so the list is empty.
func (s *apiServer) listPods(ctx context.Context, _ *http.Request, _ string) (runtime.Object, error) {
	_, err := s.etcd.Get(ctx, "/registry/health")
	return &corev1.PodList{}, err
}

func (s *apiServer) createPod(ctx context.Context, r *http.Request, prefix string) (runtime.Object, error) {
	pod, err := apiserver.Decode[*corev1.Pod](r)
	if err != nil {
		return nil, err
	}
	pod.ObjectMeta = Meta(r.PathValue("namespace"), pod.Name)
	_, err = s.etcd.Put(ctx, prefix+pod.Name, Encode(pod))
	return pod, err
}

// getPod shows a pod as scheduled, if this node has a scheduler.
func (s *apiServer) getPod(ctx context.Context, _ *http.Request, key string) (runtime.Object, error) {
	stored, err := s.etcd.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	if len(stored.Kvs) == 0 {
		return nil, errNotFound
	}
	pod := new(corev1.Pod)
	err = runtime.DecodeInto(scheme.Codecs.UniversalDeserializer(), stored.Kvs[0].Value, pod)
	if (s.k3s != nil || exists(Manifest(scheduler))) && pod.Spec.NodeName == "" {
		pod.Spec.NodeName = s.node
	}
	return pod, err
}
