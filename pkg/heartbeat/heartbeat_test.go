package heartbeat_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
)

const token = "S3CR3T"

func parse(t *testing.T, text string) heartbeat.Address {
	t.Helper()
	address, err := heartbeat.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL + "/" + token
}

func answer(t *testing.T, code int, body string) string {
	t.Helper()
	return serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, code) })
}

func TestWrongAddressesAreNotRepeated(t *testing.T) {
	for text, want := range map[string]string{
		"hc.example/" + token:               "doesn't begin with https://",
		"ftp://hc.example/" + token:         "doesn't begin with https://",
		"https:///" + token:                 "no host",
		"https://hc.example:99999/" + token: "its port",
		"https://hc.example:" + token:       "not a URL",
		"https://hc.example/%zz" + token:    "not a URL",
		"https://hc.example/a " + token:     "a space",
	} {
		if _, err := heartbeat.Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), token) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestAnAddressDoesNotPrint(t *testing.T) {
	address := parse(t, "https://hc.example/"+token+"\n")
	data, err := json.Marshal(struct{ To heartbeat.Address }{address})
	if text := fmt.Sprintf("%v %+v %#v %s", address, &address, address, data); err != nil || strings.Contains(text, token) {
		t.Errorf("%s: %v", text, err)
	}
	if got := address.Reveal(); got != "https://hc.example/"+token {
		t.Errorf("the URL is %q", got)
	}
}

func TestOnlyACountedCallIsAccepted(t *testing.T) {
	closed, private := httptest.NewServer(nil), httptest.NewTLSServer(nil)
	closed.Close()
	defer private.Close()
	login := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	for url, want := range map[string]string{
		answer(t, 200, "OK"):                    "",
		answer(t, 201, "Created"):               "",
		answer(t, 200, `{"ok":true}`):           "",
		answer(t, 200, "OK (not found)"):        "no check with this URL",
		answer(t, 200, "OK (rate limited)"):     "too often",
		answer(t, 404, "Cannot GET /"+token):    "HTTP 404 Not Found",
		answer(t, 503, ""):                      "HTTP 503",
		answer(t, 200, "<!DOCTYPE html>"+token): "a web page",
		answer(t, 200, "\n<html lang=en>"):      "a web page",
		answer(t, 200, "<p>OK</p>"):             "",
		closed.URL + "/" + token:                "the service ",
		private.URL + "/" + token:               "certificate is not trusted",

		strings.Replace(answer(t, 200, "OK"), "http:", "https:", 1):                                "speaks http",
		serve(t, http.RedirectHandler(login, http.StatusFound).ServeHTTP):                          "redirects",
		serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }) + "?a=": "can't be reached",
	} {
		got := ""
		if err := heartbeat.Call(t.Context(), parse(t, url), nil, time.Minute); err != nil {
			got = err.Error()
		}
		leaks := strings.Contains(got, token) || strings.Contains(got, "127.0.0.1")
		if leaks || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyAFailureOfTheServiceIsTriedAgain(t *testing.T) {
	for first, want := range map[int]int32{500: 2, 503: 2, 408: 2, 404: 1, 429: 1, 200: 1} {
		var calls atomic.Int32
		url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			if calls.Add(1) == 1 {
				w.WriteHeader(first)
			}
		})
		err := heartbeat.Call(t.Context(), parse(t, url), nil, time.Minute)
		if accepted := want == 2 || first == 200; calls.Load() != want || accepted != (err == nil) {
			t.Errorf("after %d: %d calls, want %d: %v", first, calls.Load(), want, err)
		}
	}
}

func TestAServiceThatHangs(t *testing.T) {
	url := serve(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	err := heartbeat.Call(t.Context(), parse(t, url), nil, 50*time.Millisecond)
	if err == nil || err.Error() != "the service doesn't answer within 50ms" {
		t.Error(err)
	}
}

// The query is Uptime Kuma's. The first connection breaks.
func TestTheRequestArrivesAsGiven(t *testing.T) {
	const page = "/api/push/" + token + "?status=up&msg=OK&ping="
	var requests atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if requests.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		if user, password, _ := r.BasicAuth(); r.Method+" "+r.RequestURI != "GET "+page || user+":"+password != "me:pw" {
			t.Errorf("%s %s by %s", r.Method, r.RequestURI, user)
		}
	}))
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	address := parse(t, strings.Replace(server.URL, "//", "//me:pw@", 1)+page)
	if err := heartbeat.Call(t.Context(), address, ca, time.Minute); err != nil || requests.Load() != 2 {
		t.Errorf("%d requests: %v", requests.Load(), err)
	}
}

// The Secret is missing at first, and is read again before each call. Only changes are logged.
func TestCaller(t *testing.T) {
	var calls atomic.Int32
	url, file := serve(t, func(http.ResponseWriter, *http.Request) { calls.Add(1) }), filepath.Join(t.TempDir(), "url")
	var log []string
	c := &heartbeat.Caller{
		Address: func() (heartbeat.Address, error) { return heartbeat.ReadFile(file) }, Every: time.Millisecond,
		Log: func(text string, problem bool) { log = append(log, fmt.Sprint(problem, " ", text)) },
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	script, step := []string{"new", "", "", "", "late", "late", "", "end"}, -1
	c.Run(ctx, func(context.Context) string {
		step++
		if step == 2 {
			if state := c.State(""); state.Age != nil || state.Problem == "" {
				t.Errorf("without its Secret: %+v", state)
			}
			if err := os.WriteFile(file, []byte(url+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if script[step] == "end" {
			cancel()
		}
		return script[step]
	})
	want := []string{
		"true the heartbeat fails: the Secret with its URL is missing, or has no field url",
		"false the service accepts the calls", "false no calls are made: late", "false the service accepts the calls",
	}
	if state := c.State(""); !slices.Equal(log, want) || calls.Load() != 3 || state.Age == nil {
		t.Errorf("%d calls, %+v, and the log %q", calls.Load(), state, log)
	}
}
