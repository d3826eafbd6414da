package discover

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// podServer is an API server that returns pod lists in pages.
type podServer struct {
	pods []corev1.Pod
	// noEtcd makes all requests fail that the cache can't answer, as if etcd had no leader.
	noEtcd bool
	pages  chan int // receives the size of each page
}

func (s *podServer) client(t *testing.T) kubernetes.Interface {
	t.Helper()
	s.pages = make(chan int, 1000)
	api := apiserver.New()
	api.Answer("/api/v1/pods", s.list)
	api.Answer("/api/v1/namespaces/kube-system/pods", s.list)
	client, err := kubernetes.NewForConfig(&rest.Config{Host: api.Start(t)})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func (s *podServer) list(r *http.Request) (string, error) {
	if s.noEtcd && r.FormValue("resourceVersion") != "0" {
		return "", apiserver.Error(http.StatusInternalServerError, "etcdserver: no leader")
	}
	return apiserver.Encode(s.page(r.FormValue("continue"), r.FormValue("limit"))), nil
}

func (s *podServer) page(from, limit string) *corev1.PodList {
	list := &corev1.PodList{}
	start, _ := strconv.Atoi(from)
	end := len(s.pods)
	if n, _ := strconv.Atoi(limit); n > 0 && start+n < end {
		end = start + n
		list.Continue = strconv.Itoa(end)
	}
	list.Items = s.pods[start:end]
	s.pages <- len(list.Items)
	return list
}

func etcdPod(i int) corev1.Pod {
	pod := corev1.Pod{}
	pod.Name, pod.Namespace = fmt.Sprintf("etcd-%04d", i), systemNamespace
	pod.Labels = map[string]string{"component": "etcd", "tier": "control-plane"}
	pod.Spec.Containers = []corev1.Container{{Name: "etcd", Command: []string{"etcd"}}}
	return pod
}

func TestListGoesPageByPage(t *testing.T) {
	server := &podServer{}
	for i := range 1203 {
		server.pods = append(server.pods, etcdPod(i))
	}
	client := server.client(t)
	found, err := listPlace(t.Context(), client, place{})
	if err != nil {
		t.Fatal(err)
	}
	if len(found.pods) != 1203 || found.stale {
		t.Errorf("%d pods, stale %v", len(found.pods), found.stale)
	}
	close(server.pages)
	for size := range server.pages {
		if size > pageSize {
			t.Errorf("a page of %d", size)
		}
	}
	if pods := uniquePods([]listing{found, found}); len(pods) != 1203 {
		t.Errorf("%d pods after a second listing", len(pods))
	}
}

// If etcd has lost its quorum, the API server still has the pods in its cache.
func TestFindWithoutEtcd(t *testing.T) {
	server := &podServer{pods: []corev1.Pod{etcdPod(0), etcdPod(1), etcdPod(2)}, noEtcd: true}
	found, err := Find(t.Context(), server.client(t), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(found.Clusters) != 1 || len(found.Clusters[0].Pods) != 3 {
		t.Errorf("found %v", layout(found))
	}
	if len(found.Notes) != 1 || !strings.Contains(found.Notes[0], "could not read its etcd") {
		t.Errorf("notes: %q", found.Notes)
	}
}

func TestFindWithoutAPIServer(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	server.Close()
	client, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	_, err = Find(t.Context(), client, Options{})
	if err == nil || !strings.Contains(err.Error(), "list pods: ") {
		t.Errorf("error: %v", err)
	}
}

func TestNoNoteOnAnotherDistributionsCache(t *testing.T) {
	listings := []listing{{place: place{namespace: systemNamespace}, stale: true}, {place: place{namespace: openshiftNamespace}, stale: true}}
	if notes := listingNotes(listings, []Cluster{{ControlPlane: true}}, Options{}); len(notes) != 1 || !strings.Contains(notes[0], systemNamespace) {
		t.Errorf("notes: %q", notes)
	}
}
