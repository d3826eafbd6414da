// Package azure runs an emulator of Azure's blob storage (Azurite, in memory) for tests. It needs
// node and npm, so only tests with the build tag azurite use it.
package azure

import (
	"context"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// Azurite's default account, from its documentation.
const (
	account = "devstoreaccount1"
	key     = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

// Server is a running emulator with one empty container. It stops when its test ends.
type Server struct {
	Address   string // 127.0.0.1:PORT
	Container string
}

// Start downloads the emulator if it is not in the cache, and starts it.
func Start(t testing.TB) *Server {
	t.Helper()
	dir := program(t)
	s := &Server{Container: "archive"}
	folder := t.TempDir()
	s.Address = process.Serve(t, func(address string) *exec.Cmd { return command(dir, address, folder) }, s.create)
	return s
}

// Login sets the environment so that Azure's clients, here and in child processes, use the
// emulator's account until the test ends, and ignore other credentials of this machine.
func (s *Server) Login(t testing.TB) {
	t.Helper()
	for name, value := range map[string]string{
		"AZURE_STORAGE_ACCOUNT": account, "AZURE_STORAGE_KEY": key, "AZURE_STORAGE_SAS_TOKEN": "",
		"AZURE_STORAGE_CONNECTION_STRING": "", "AZURE_STORAGEBLOB_CONNECTIONSTRING": "",
	} {
		t.Setenv(name, value)
	}
}

// URL returns the URL of a prefix in the container, with the options of gocloud.dev/blob.
func (s *Server) URL(prefix string) string {
	query := url.Values{"protocol": {"http"}, "domain": {s.Address}, "localemu": {"true"}}
	u := url.URL{Scheme: "azblob", Host: s.Container, Path: "/" + prefix, RawQuery: query.Encode()}
	return u.String()
}

// command disables the check of the API version, because the client's is newer.
func command(dir, address, folder string) *exec.Cmd {
	host, port, _ := strings.Cut(address, ":")
	cmd := exec.Command("node", filepath.Join(dir, "node_modules", "azurite", "dist", "src", "blob", "main.js"),
		"--blobHost", host, "--blobPort", port,
		"--inMemoryPersistence", "--disableTelemetry", "--silent", "--skipApiVersionCheck")
	cmd.Dir, cmd.Env = folder, append(os.Environ(), "AZURITE_ACCOUNTS="+account+":"+key)
	return cmd
}

// create creates the container. It returns an error until the server answers.
func (s *Server) create(ctx context.Context, address string) error {
	credential, err := container.NewSharedKeyCredential(account, key)
	if err != nil {
		return err
	}
	client, err := container.NewClientWithSharedKeyCredential("http://"+address+"/"+account+"/"+s.Container, credential, nil)
	if err != nil {
		return err
	}
	_, err = client.Create(ctx, nil)
	return err
}
