// Package apiserver stands in for Kubernetes' API server in tests and drills.
//
// A [Server] has discovery, and lets clients get and list objects. Everything else is not found, until a test adds a handler
// for it: writes, access reviews, port-forward, exec, or an unusual answer.
package apiserver

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/gorilla/websocket"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
)

// Pod is the pattern of a pod's path. Its subresources are below it.
const Pod = "/api/v1/namespaces/{namespace}/pods/{name}"

// Server is an API server. Don't change it while it answers a request.
type Server struct {
	// Types are what discovery shows. At first these are namespaces, nodes and pods.
	Types []Type
	// Read finds objects. At first it finds those that were added, if their type is in Types.
	Read Reader
	// Refuse sees each request first, unless it is nil. If it returns an error, that is the answer.
	Refuse func(*http.Request) error
	// NoWebSocket makes the server refuse WebSocket, like an old API server or a proxy. Clients then use SPDY.
	NoWebSocket bool

	objects       []object
	own, standard *http.ServeMux
}

// New returns a server with objects, in the form that [Server.Add] takes.
func New(objects ...string) *Server {
	s := &Server{Types: []Type{Namespaces, Nodes, Pods}, own: http.NewServeMux(), standard: http.NewServeMux()}
	s.Read = s.readAdded
	s.Add(objects...)
	s.standard.Handle("/", answer(func(*http.Request) (string, error) { return "", errNoPath }))
	s.standard.Handle("GET /api", answer(func(*http.Request) (string, error) { return `{"kind": "APIVersions", "versions": ["v1"]}`, nil }))
	s.standard.Handle("GET /apis", answer(s.groups))
	s.standard.Handle("GET /api/{version}", answer(s.resources))
	s.standard.Handle("GET /apis/{group}/{version}", answer(s.resources))
	for _, pattern := range ObjectPaths() {
		s.standard.Handle("GET "+pattern, answer(s.getOrList))
	}
	return s
}

// Handle adds a handler for a pattern of [http.ServeMux]. It comes before the server's own answers.
func (s *Server) Handle(pattern string, handler http.HandlerFunc) { s.own.Handle(pattern, handler) }

// Answer adds a handler that returns JSON, or an error for [Fail].
func (s *Server) Answer(pattern string, handler func(*http.Request) (string, error)) {
	s.Handle(pattern, answer(handler))
}

// Page adds a handler that always answers with text.
func (s *Server) Page(pattern, text string) {
	s.Answer(pattern, func(*http.Request) (string, error) { return text, nil })
}

// ReviewAccess adds a handler that tells clients what they may do. The server doesn't enforce it.
func (s *Server) ReviewAccess(allowed func(*authorizationv1.ResourceAttributes) bool) {
	s.Answer("POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews", func(r *http.Request) (string, error) {
		review, err := Decode[*authorizationv1.SelfSubjectAccessReview](r)
		if err != nil {
			return "", err
		}
		review.Status.Allowed = allowed(review.Spec.ResourceAttributes)
		return Encode(review), nil
	})
}

// ServeHTTP answers a request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.Refuse != nil {
		if err := s.Refuse(r); err != nil {
			Fail(w, err)
			return
		}
	}
	if s.NoWebSocket && websocket.IsWebSocketUpgrade(r) {
		http.Error(w, "you must be mistaken", http.StatusBadRequest)
		return
	}
	if _, pattern := s.own.Handler(r); pattern != "" {
		s.own.ServeHTTP(w, r)
		return
	}
	s.standard.ServeHTTP(w, r)
}

// Start serves on loopback without TLS until the test ends, and returns the URL.
func (s *Server) Start(t testing.TB) string {
	started := httptest.NewServer(s)
	t.Cleanup(started.Close)
	return started.URL
}

// Kubeconfig writes a kubeconfig without a user, and returns its path. name is that of the cluster at url.
func Kubeconfig(t testing.TB, name, url string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "kubeconfig")
	err := clientcmd.WriteToFile(clientcmdapi.Config{
		Clusters:       map[string]*clientcmdapi.Cluster{name: {Server: url}},
		Contexts:       map[string]*clientcmdapi.Context{"test": {Cluster: name}},
		CurrentContext: "test",
	}, path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func answer(handler func(*http.Request) (string, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		text, err := handler(r)
		if err != nil {
			Fail(w, err)
			return
		}
		write(w, http.StatusOK, text)
	}
}

func write(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = io.WriteString(w, text) // the client may be gone
}
