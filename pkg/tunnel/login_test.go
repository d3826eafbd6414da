package tunnel

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// eachUse runs a test for a request, a port-forward and an exec, with both protocols. The server wants the valid token, and
// that the caller acts as admin.
func eachUse(t *testing.T, valid func() string, test func(t *testing.T, config *rest.Config, use func(*rest.Config) error)) {
	bothProtocols(t, func(t *testing.T, change func(*apiServer)) {
		for name, use := range map[string]func(*rest.Config) error{
			"request": func(c *rest.Config) error {
				response, err := must(rest.HTTPClientFor(c)).Post(c.Host+"/plain", "", strings.NewReader("body"))
				if err != nil {
					return err
				}
				defer response.Body.Close()
				if text := string(must(io.ReadAll(response.Body))); text != "body\n" {
					return fmt.Errorf("%s: %s", response.Status, text)
				}
				return nil
			},
			"port-forward": func(c *rest.Config) error {
				conn, err := must(New(c, Options{})).DialContext(t.Context(), testPod, 2379)
				if err == nil {
					_ = conn.Close()
				}
				return err
			},
			"exec": func(c *rest.Config) error {
				return must(New(c, Options{})).Exec(t.Context(), testPod, "", []string{"true"}, io.Discard)
			},
		} {
			config := startAPIServer(t, startTCP(t, echo), func(a *apiServer) {
				change(a)
				a.token, a.run = valid, func(*http.Request, io.Writer, io.Writer) int { return 0 }
				a.refuse = func(r *http.Request) *metav1.Status {
					switch {
					case r.Header.Get("Impersonate-User") != "admin":
						return newStatus(http.StatusForbidden, "not as admin")
					case r.URL.Path == "/plain":
						return &metav1.Status{Code: http.StatusOK, Message: string(must(io.ReadAll(r.Body)))}
					}
					return nil
				}
			}).config()
			config.BearerToken, config.Impersonate.UserName = "", "admin"
			t.Run(name, func(t *testing.T) { test(t, config, use) })
		}
	})
}

func TestLoginByAPluginWhoseTokenExpires(t *testing.T) {
	needs.Time(t, "it starts many processes")
	needs.Unix(t, "a script as the plugin")
	const version = "client.authentication.k8s.io/v1"
	const plugin = `printf '{"kind":"ExecCredential","apiVersion":"` + version + `","status":{"token":"%s"%s}}' "$(cat "$0")" "$1"`
	var valid atomic.Int32
	eachUse(t, func() string { return fmt.Sprint(valid.Load()) }, func(t *testing.T, config *rest.Config, use func(*rest.Config) error) {
		for _, expiry := range []string{"", `,"expirationTimestamp":"2000-01-01T00:00:00Z"`} {
			file := t.TempDir() + "/token"
			config.ExecProvider = &api.ExecConfig{APIVersion: version, Command: "sh", Args: []string{"-c", plugin, file, expiry}, InteractiveMode: "Never"}
			renewing := RenewingLogin(config)
			for i := range 2 {
				if err := os.WriteFile(file, fmt.Append(nil, valid.Add(1)), 0o600); err != nil {
					t.Fatal(err)
				}
				if err := use(renewing); err != nil {
					t.Errorf("token %d%s: %v", i, expiry, err)
				}
			}
			valid.Add(1)
			if err := use(renewing); err == nil || !strings.Contains(err.Error(), "Unauthorized") {
				t.Errorf("without a valid token: %v", err)
			}
		}
	})
}

type savedTokens map[string]string

func (s *savedTokens) Persist(config map[string]string) error { *s = config; return nil }

func TestLoginByOIDCRefreshesOnce(t *testing.T) {
	token := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp":9999999999}`)) + ".x"
	eachUse(t, func() string { return token }, func(t *testing.T, config *rest.Config, use func(*rest.Config) error) {
		var refreshes atomic.Int32
		issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				refreshes.Add(1)
			}
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"token_endpoint":"http://%s","access_token":"a","id_token":%q,"refresh_token":"second"}`, r.Host, token)
		}))
		defer issuer.Close()
		var saved savedTokens
		config.AuthConfigPersister, config.AuthProvider = &saved, &api.AuthProviderConfig{Name: "oidc", Config: map[string]string{
			"idp-issuer-url": issuer.URL, "client-id": t.Name(), "refresh-token": "first",
		}}
		other, renewing := must(url.Parse(strings.Replace(config.Host, "127.0.0.1", "localhost", 1))), RenewingLogin(config)
		for _, c := range []*rest.Config{renewing, alternative(renewing, other).config, config, alternative(config, other).config} {
			if err := use(c); err != nil || refreshes.Load() != 1 || saved["refresh-token"] != "second" {
				t.Errorf("%s: %v, %d refreshes, saved %v", c.Host, err, refreshes.Load(), saved)
			}
		}
	})
}

func TestLoginByOIDCEndsWithItsRequest(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	issuer := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		cancel()
		select {
		case <-t.Context().Done():
		case <-time.After(time.Minute):
		}
	}))
	t.Cleanup(issuer.Close)
	config := RenewingLogin(&rest.Config{Host: "https://127.0.0.1:1", AuthProvider: &api.AuthProviderConfig{Name: "oidc", Config: map[string]string{
		"idp-issuer-url": issuer.URL, "client-id": t.Name(), "refresh-token": "first",
	}}})
	request := must(http.NewRequestWithContext(ctx, http.MethodGet, config.Host, nil))
	_, err := must(rest.HTTPClientFor(config)).Do(request)
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "the kubeconfig's login") {
		t.Error(err)
	}
}

func TestLoginThroughAProxy(t *testing.T) {
	eachUse(t, func() string { return "secret" }, func(t *testing.T, config *rest.Config, use func(*rest.Config) error) {
		behind := strings.TrimPrefix(config.Host, "https://")
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			server := must(net.Dial("tcp", behind))
			client, _, _ := http.NewResponseController(w).Hijack()
			defer client.Close()
			_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
			go func() {
				defer server.Close()
				_, _ = io.Copy(server, client)
			}()
			_, _ = io.Copy(client, server)
		}))
		defer proxy.Close()
		config.Host, config.BearerToken, config.Proxy = "https://127.0.0.1:1", "secret", http.ProxyURL(must(url.Parse(proxy.URL)))
		if err := use(config); err != nil {
			t.Error(err)
		}
	})
}
