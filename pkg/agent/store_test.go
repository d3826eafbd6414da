package agent_test

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

func TestProfileReachesTheAgents(t *testing.T) {
	server := s3.StartFake(t).WithTLS(t)
	profiles := filepath.Join(t.TempDir(), "config")
	text := fmt.Sprintf("[profile lab]\nendpoint_url = %s\nca_bundle = %s\naws_access_key_id = %s\naws_secret_access_key = %s\n",
		server.Endpoint, server.CAFile, server.AccessKey, server.SecretKey)
	ca, err := os.ReadFile(server.CAFile)
	if err := errors.Join(err, os.WriteFile(profiles, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") || name == "SSL_CERT_FILE" {
			t.Setenv(name, "")
			_ = os.Unsetenv(name)
		}
	}
	t.Setenv("AWS_CONFIG_FILE", profiles)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	location, err := store.ParseLocation("s3://" + server.Bucket + "/etcd?profile=lab")
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		untried     bool
		given, want string
	}{{want: string(ca)}, {untried: true, want: string(ca)}, {given: string(ca)}} {
		got, err := newSite(t).TryStore(t.Context(), agent.StoreRequest{Location: location, Untried: test.untried, Options: agent.Options{StoreCA: test.given}})
		if err != nil {
			t.Fatal(err)
		}
		if got.Bucket != nil {
			_ = got.Bucket.Close()
		}
		if want := server.Endpoint + "/" + server.Bucket + "/etcd"; got.CA != test.want || got.Location.String() != want || got.Credentials["AWS_ACCESS_KEY_ID"] != server.AccessKey {
			t.Errorf("untried %t, with a CA %t: %+v", test.untried, test.given != "", got)
		}
	}
}

func TestSecretThatWillFail(t *testing.T) {
	token := func(lasts time.Duration) string {
		return "BlobEndpoint=http://127.0.0.1:1/acme;SharedAccessSignature=sv=1&sig=x&se=" + url.QueryEscape(time.Now().Add(lasts).UTC().Format(time.RFC3339))
	}
	for _, test := range []struct {
		location, name, value, warns string
		err                          error
	}{
		{"azblob://c", "AZURE_STORAGE_CONNECTION_STRING", token(90 * 24 * time.Hour), "the SAS token expires on", nil},
		{"azblob://c", "AZURE_STORAGE_CONNECTION_STRING", token(time.Hour), "", agent.ErrExpiringKeys},
		{"azblob://c", "AZURE_STORAGE_CONNECTION_STRING", token(30 * 365 * 24 * time.Hour), "", nil},
		{"azblob://c?storage_account=acme", "AZURE_CLIENT_ID", "of-the-nodes", "", nil},
		{"gs://b", "GOOGLE_APPLICATION_CREDENTIALS", "/home/me/key.json", "no such file", nil},
		{"https://s3.test/b?profile=lab", "AWS_ACCESS_KEY_ID", "id", "profile lab", nil},
	} {
		location, err := store.ParseLocation(test.location)
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv("SSL_CERT_FILE", "")
		t.Setenv("AWS_CA_BUNDLE", "")
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: space, Name: "keys"}, Data: map[string][]byte{test.name: []byte(test.value)}}
		got, err := newSite(t, secret).TryStore(t.Context(), agent.StoreRequest{Location: location, Untried: true, Options: agent.Options{Namespace: space, EnvFrom: "keys"}})
		if warnings := strings.Join(warning.Strings(got.Warnings), "\n"); !errors.Is(err, test.err) || !strings.Contains(warnings,
			test.warns) || test.warns == "" && warnings != "" {
			t.Errorf("%+v: %q, %v", test, warnings, err)
		}
	}
}
