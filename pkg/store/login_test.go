package store

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

func openWith(t *testing.T, location string, access Access) *Bucket {
	t.Helper()
	bucket, err := OpenBucketWith(t.Context(), location, false, access)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	return bucket
}

func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A role needs no region, and its STS may have the store's private CA.
func TestRoles(t *testing.T) {
	const role = "arn:aws:iam::111122223333:role/backup"
	cleanAWS(t)
	server := s3.StartFake(t)
	sts, ca := s3.ListenTLS(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>
			<SessionToken></SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
			r.FormValue("Action"), server.AccessKey, server.SecretKey)
	})
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_STS", sts)
	location := server.Endpoint + "/" + server.Bucket
	t.Run("web identity", func(t *testing.T) {
		t.Setenv("AWS_ROLE_ARN", role)
		t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", fileWith(t, "token"))
		if err := openWith(t, location, Access{CA: ca.PEM}).Try(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Run("the option role", func(t *testing.T) {
		t.Setenv("AWS_ACCESS_KEY_ID", "source")
		t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
		here := openWith(t, location+"?role="+role, Access{CA: ca.PEM})
		login, err := here.Login(t.Context())
		if err != nil || login.Expires || login.Env["AWS_ACCESS_KEY_ID"] != "source" {
			t.Fatalf("%+v, %v, want the keys that assume the role", login, err)
		}
		there := openWith(t, here.String(), Access{CA: ca.PEM, Env: login.Env})
		if err := errors.Join(here.Try(t.Context()), there.Try(t.Context())); err != nil {
			t.Error(err)
		}
	})
}

func TestAzureServicePrincipal(t *testing.T) {
	endpoint, ca := s3.ListenTLS(t, func(w http.ResponseWriter, r *http.Request) {
		switch tenant := "https://" + r.Host + "/tenant"; {
		case strings.HasSuffix(r.URL.Path, "openid-configuration"):
			_, _ = fmt.Fprintf(w, `{"token_endpoint":"%[1]s/token","authorization_endpoint":"%[1]s/authorize","issuer":"%[1]s/v2.0"}`, tenant)
		case r.URL.Path == "/tenant/token" && r.FormValue("client_secret") == "right":
			_, _ = fmt.Fprint(w, `{"access_token":"token","expires_in":3600,"token_type":"Bearer"}`)
		case r.Header.Get("Authorization") != "Bearer token":
			http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
		default:
			w.WriteHeader(http.StatusAccepted)
		}
	})
	location := "azblob://c?storage_account=acme&domain=" + strings.TrimPrefix(endpoint, "https://")
	for name, value := range map[string]string{"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "id", "AZURE_CLIENT_SECRET": "right", "AZURE_AUTHORITY_HOST": endpoint} {
		t.Setenv(name, value)
	}
	for _, name := range azureVariables {
		t.Setenv(name, "")
	}
	login, err := openWith(t, location, Access{}).Login(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for secret, want := range map[string]error{"right": nil, "wrong": ErrWrongKeys} {
		login.Env["AZURE_CLIENT_SECRET"] = secret
		if err := openWith(t, location, Access{CA: ca.PEM, Env: login.Env}).Delete(t.Context(), "x"); !errors.Is(err, want) {
			t.Errorf("with the %s secret: %v", secret, err)
		}
	}
}

// googleKey returns the key file of a service account that gets its tokens from a test's server.
func googleKey(t *testing.T, tokenURL, domain string) []byte {
	t.Helper()
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	key, err := json.MarshalIndent(map[string]string{
		"type": "service_account", "client_email": "backup@test", "token_uri": tokenURL, "universe_domain": domain,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(private)})),
	}, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestGoogleSignsRequests(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it makes RSA keys")
	tokens := serve(t, page(200, `{"access_token":"secret","token_type":"Bearer","expires_in":3600}`))
	for domain, want := range map[string]string{"googleapis.com": "Bearer secret", "cloud.example": "Bearer eyJ"} { // a JWT that the client signs
		sender := newClient(nil, longLimit)
		endpoint, err := (&googleAccount{key: string(googleKey(t, tokens, domain))}).connect(t.Context(), sender, nil)
		if err != nil || endpoint != "https://storage."+domain {
			t.Fatalf("%s: %q, %v", domain, endpoint, err)
		}
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, serve(t, func(_ http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); !strings.HasPrefix(got, want) {
				t.Errorf("%s: signed with %q, want %q", domain, got, want)
			}
		}), nil)
		answer, err := sender.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
	}
}

func TestGoogleKeyInASecret(t *testing.T) {
	key := googleKey(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, `{"error":"refused a `+r.FormValue("grant_type")+`"}`, http.StatusBadRequest) // so nothing is sent to Google
	}), "")
	t.Setenv(googleEmulatorEnv, "")
	t.Setenv(googleFileEnv, fileWith(t, string(key)))
	login, err := openWith(t, "gs://bucket", Access{}).Login(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const person = `{"type":"authorized_user","client_id":"a","client_secret":"b","refresh_token":"c"}`
	t.Setenv(googleFileEnv, fileWith(t, person))
	for _, env := range []map[string]string{login.Env, {googleFileEnv: string(key)}} {
		if _, err := openWith(t, "gs://bucket", Access{Env: env}).Attributes(t.Context(), "x"); !errors.Is(err, ErrWrongKeys) || !strings.Contains(err.Error(), "jwt-bearer") {
			t.Errorf("%v, want the refusal of the key", err)
		}
	}
	if _, err := openWith(t, "gs://bucket", Access{}).Login(t.Context()); !errors.Is(err, ErrNoStaticKeys) {
		t.Errorf("a person's login: %v, want ErrNoStaticKeys", err)
	}
	if _, err := OpenBucketWith(t.Context(), "gs://bucket", false, Access{Env: map[string]string{googleKeyEnv: person}}); !errors.Is(err, ErrNoKeys) {
		t.Errorf("a person's login in a Secret: %v, want ErrNoKeys", err)
	}
}
