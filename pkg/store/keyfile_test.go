package store

import (
	"bytes"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"filippo.io/age"
)

var prod = KeyFileArchive{Location: "https://s3.example.com/bucket/etcd?region=eu", ID: ArchiveID{Name: "prod", Etcd: "main"}, Cluster: "uid-1"}

func newKey(t *testing.T) string {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return identity.String()
}

func TestAppend(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	server.Close()
	a := prod
	a.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	key := newKey(t)
	for name, test := range map[string]struct {
		content string
		mode    os.FileMode
		keys    int // 0 if the file must stay as it is
	}{
		"plain":         {key + "\n", 0o600, 1},
		"no line end":   {key, 0o640, 1},
		"CRLF":          {"# mine\r\n" + key + "\r\n", 0o600, 1},
		"two keys":      {key + "\n" + newKey(t) + "\n", 0o600, 2},
		"read-only":     {key + "\n", 0o400, 0},
		"in quotes":     {`"# mine` + "\n" + key + `"`, 0o600, 0},
		"encrypted":     {"age-encryption.org/v1\n-> scrypt", 0o600, 0},
		"an SSH key":    {"-----BEGIN OPENSSH PRIVATE KEY-----\n", 0o600, 0},
		"an empty file": {"", 0o600, 0},
	} {
		file := filepath.Join(t.TempDir(), "key.txt")
		if err := os.WriteFile(file, []byte(test.content), test.mode); err != nil {
			t.Fatal(err)
		}
		before, _ := os.Stat(file)
		path := file + ".link"
		if os.Symlink(file, path) != nil { // Windows needs a right for that
			path = file
		}
		err := AppendToKeyFile(path, a)
		got, _ := os.ReadFile(file)
		after, _ := os.Stat(file)
		if (err == nil) != (test.keys > 0) || !bytes.HasPrefix(got, []byte(test.content)) || !os.SameFile(before, after) || after.Mode() != before.Mode() {
			t.Fatalf("%s: %v:\n%s", name, err, got)
		}
		if test.keys == 0 {
			if string(got) != test.content {
				t.Errorf("%s was changed", name)
			}
			continue
		}
		if read := KeyFileArchives(got); !reflect.DeepEqual(read, []KeyFileArchive{a}) || !a.In(got) || prod.In(got) {
			t.Errorf("%s: read %+v", name, read)
		}
		if strings.Contains(test.content, "\r") && bytes.Count(got, []byte("\n")) != bytes.Count(got, []byte("\r\n")) {
			t.Errorf("%s: mixed line ends: %q", name, got)
		}
		for end := len(test.content); end <= len(got); end += 7 { // an interrupted write leaves a part
			if keys, err := age.ParseIdentities(bytes.NewReader(got[:end])); len(keys) != test.keys {
				t.Fatalf("%s: age can't read the first %d bytes: %v", name, end, err)
			}
		}
	}
}

func TestCommentRefusesWhatBreaksTheFile(t *testing.T) {
	for _, a := range []KeyFileArchive{
		{Location: "/mnt/a\nb"}, {Location: "/mnt/PRIVATE KEY-----"}, {Location: "/mnt/\xff"}, {Location: "/" + strings.Repeat("a", 64<<10)},
		{Location: "/mnt/a", Cluster: "1\n2"}, {},
	} {
		if comment := a.Comment(); comment != nil {
			t.Errorf("%.80q", comment)
		}
	}
}

func TestArchivesIgnoresOtherComments(t *testing.T) {
	text := "# archive name: early/main\n# archive: s3://bucket/etcd\n# archive name: ../../x\n# archive store's CA: AAAA\n" +
		"# archive: the NAS in the basement\n# archive name: nas/main\n# archive: s3://a/\x1b[2J\n# archive: ftp://a/b\n# archives: s3://b\n"
	if got := KeyFileArchives([]byte(text)); !reflect.DeepEqual(got, []KeyFileArchive{{Location: "s3://bucket/etcd"}}) {
		t.Errorf("%+v", got)
	}
}

// An archive that has moved away and back is written again.
func TestInCountsOnlyTheNewest(t *testing.T) {
	moved, other := prod, prod
	moved.Location, other.Cluster = "s3://new/etcd", "uid-2"
	if prod.In(append(prod.Comment(), moved.Comment()...)) || !prod.In(append(prod.Comment(), other.Comment()...)) {
		t.Error("only a later archive of the same cluster replaces one")
	}
}
