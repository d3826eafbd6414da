package etcdtest

import (
	"bytes"
	"os"
	"path/filepath"
)

// Damage changes bytes in the database of a running member, as a bad disk does. Both texts must have the same length.
func (c *Cluster) Damage(m *Member, old, changed string) {
	c.t.Helper()
	c.catchUp()
	m.Server.Server.Backend().ForceCommit()
	path := filepath.Join(m.Dir, "member", "snap", "db")
	data, err := os.ReadFile(path)
	must(c.t, "read the database", err)
	if !bytes.Contains(data, []byte(old)) {
		c.t.Fatalf("the database of %s lacks %q", m.Name, old)
	}
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(c.t, "open the database", err)
	defer file.Close()
	for at := bytes.Index(data, []byte(old)); at >= 0; at = bytes.Index(data, []byte(old)) {
		copy(data[at:], changed)
		_, err := file.WriteAt([]byte(changed), int64(at))
		must(c.t, "write to the database", err)
	}
}
