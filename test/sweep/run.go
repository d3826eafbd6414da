package sweep

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// runLimit is when a command counts as hanging.
const runLimit = 5 * time.Minute

// outcome is what one run of a command has done.
type outcome struct {
	code    int
	output  string
	hangs   bool
	seen    map[request]int
	changes []string
}

// try runs a command on copies of the world's files, while one request fails.
func (w *World) try(t *testing.T, line string, f failure) outcome {
	g, dir, bucket := &gate{failure: f, seen: map[request]int{}}, w.sweep.newBucket(t), w.sweep.newBucket(t)
	must(t, os.CopyFS(dir, os.DirFS(w.Dir)))
	for _, name := range filesIn(w.Bucket) { // the server changes no file in place
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(bucket, name)), 0o700))
		must(t, os.Link(filepath.Join(w.Bucket, name), filepath.Join(bucket, name)))
	}
	words, stop := w.serve(g, dir, bucket)
	defer stop()
	if strings.Contains(line, "{node}") {
		g.prepareDisk(t, filepath.Join(dir, "node"), words)
	}
	noteChanges := func() {}
	if strings.Contains(line, "{folder}") {
		noteChanges = g.prepareFolder(t, filepath.Join(bucket, "etcd"))
	}
	ctx, cancel := context.WithCancel(t.Context()) // without a deadline, like that of the program
	defer cancel()
	defer time.AfterFunc(runLimit, cancel).Stop()
	code, output := w.sweep.Program(ctx, strings.Fields(words.Replace(line)), f.fault != silent)
	output = strings.NewReplacer(dir, "{dir}", filepath.Base(bucket), "bucket").Replace(output)
	g.mu.Lock()
	defer g.mu.Unlock()
	noteChanges()
	return outcome{code, output, ctx.Err() != nil, maps.Clone(g.seen), slices.Clone(g.changes)}
}

// serve starts the servers of one run behind a gate. It returns what the words of a [World] stand for.
func (w *World) serve(g *gate, dir, bucket string) (words *strings.Replacer, stop func()) {
	var both, http2 http.Protocols
	both.SetHTTP1(true)
	both.SetUnencryptedHTTP2(true)
	http2.SetUnencryptedHTTP2(true)
	var servers []*http.Server
	listen := func(h http.Handler) (url, port string) {
		s := httptest.NewUnstartedServer(h)
		s.Config.Protocols, s.Config.ErrorLog = &both, log.New(io.Discard, "", 0)
		s.Start()
		servers = append(servers, s.Config)
		return s.URL, portOf(s.Listener.Addr().String())
	}
	api, calls := apiServer{etcd: w.Served.server(), ports: map[string]string{}}, &http.Transport{Protocols: &http2}
	var first string
	for _, m := range slices.Backward(w.Etcd.Members) {
		if m.Server != nil {
			first, api.ports[portOf(m.Addr())] = listen(w.member(g, m.Addr(), calls))
		}
	}
	_, api.ports[strconv.Itoa(agent.DefaultPort)] = listen(g.before(pageProtocol("agent"), http.HandlerFunc(w.serveAgent)))
	store := *w.sweep.store
	store.Bucket = filepath.Base(bucket)
	store.Endpoint, _ = listen(g.before(storeProtocol(filesIn(bucket)), store.Handler()))
	api.words = strings.NewReplacer("{store}", store.URL("etcd"))
	kubernetes := http.NewServeMux()
	kubernetes.Handle("/", g.before(apiProtocol(), api.handler()))
	kubernetes.Handle(apiserver.Pod+"/exec", w.execHandler(g))
	apiURL, _ := listen(kubernetes)
	words = strings.NewReplacer("{etcd}", first, "{store}", store.URL("etcd"), "{dir}", dir, "{folder}", filepath.Join(bucket, "etcd"),
		"{snapshot}", store.URL("old.db"),
		"{kube}", "--server "+apiURL+" --cache-dir "+dir, "{direct}", "--endpoints "+first, "{node}", "--on-node --node-root "+dir+"/node")
	return words, func() {
		for _, s := range servers {
			_ = s.Close()
		}
		calls.CloseIdleConnections()
	}
}

func portOf(address string) string {
	_, port, _ := strings.Cut(address, ":")
	return port
}

// member returns the client port of a member.
func (w *World) member(g *gate, address string, calls http.RoundTripper) http.Handler {
	proxy := func(transport http.RoundTripper) http.Handler {
		return &httputil.ReverseProxy{
			Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: address}) },
			Transport: transport, ErrorLog: log.New(io.Discard, "", 0),
		}
	}
	pages := http.NewServeMux()
	pages.Handle("/", proxy(&http.Transport{DisableKeepAlives: true}))
	pages.HandleFunc("/metrics", func(out http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(out, w.Metrics) })
	pages.HandleFunc("/debug/vars", func(out http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(out, `{"cmdline": ["etcd"]}`) })
	port := http.NewServeMux()
	port.Handle("POST /", g.before(grpcProtocol(), proxy(calls)))
	port.Handle("GET /", g.before(pageProtocol("etcd"), pages))
	return port
}

func (w *World) serveAgent(out http.ResponseWriter, r *http.Request) {
	if r.URL.Path == agent.ProvePath {
		_ = json.NewEncoder(out).Encode(agent.Proof{Outcome: agent.Passed})
		return
	}
	report := w.Report
	report.Pod, report.Node = agentPod, "a"
	_ = json.NewEncoder(out).Encode(report)
}
