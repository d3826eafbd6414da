package files

import (
	"archive/tar"
	"bytes"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// members is the tree in a tar.
type members struct {
	all  map[string]*member
	size int64
}

type member struct {
	entry
	data     []byte
	children []string
}

func (t *members) stat(name string) (entry, error) {
	if m, ok := t.all[name]; ok {
		return m.entry, nil
	}
	return entry{}, fs.ErrNotExist
}

func (t *members) list(name string) ([]string, error) { return slices.Clone(t.all[name].children), nil }

func (t *members) read(name string, _ int64) ([]byte, error) { return t.all[name].data, nil }

// memberPath returns the path on the node for a name in a tar.
func memberPath(name string) (string, error) {
	if !printable(name) || slices.Contains(strings.Split(name, "/"), "..") {
		return "", invalid("the path %.100q leaves its folder, or is invalid", name)
	}
	return path.Join("/", name), nil
}

// appleDouble begins the member ._NAME, in which macOS's tar keeps the extended attributes of NAME (RFC 1740).
const appleDouble = "\x00\x05\x16\x07"

// add adds an entry, whose content is next in r.
func (t *members) add(h *tar.Header, r io.Reader) error {
	name, err := memberPath(h.Name)
	if err != nil {
		return err
	}
	m := &member{entry: entry{mode: fs.FileMode(h.Mode).Perm()}}
	switch h.Typeflag {
	case tar.TypeDir:
		m.mode = fs.ModeDir
	case tar.TypeSymlink:
		if !printable(h.Linkname) {
			return invalid("the link %s is invalid", name)
		}
		m.mode, m.link = fs.ModeSymlink, h.Linkname
	case tar.TypeLink: // tar writes one for a file that it meets a second time
		target, err := memberPath(h.Linkname)
		if err != nil || t.all[target] == nil || t.all[target].mode.IsDir() {
			return invalid("the link %s leads to %.100q, which is not in the tar", name, h.Linkname)
		}
		m = t.all[target]
	case tar.TypeReg, tar.TypeGNUSparse:
		if h.Size > Limit-t.size {
			return invalid("with %s it is larger than 4 MiB, the limit for a node's files", name)
		}
		t.size, m.size, m.data = t.size+h.Size, h.Size, make([]byte, h.Size)
		if _, err := io.ReadFull(r, m.data); err != nil {
			return err
		}
		if strings.HasPrefix(path.Base(name), "._") && bytes.HasPrefix(m.data, []byte(appleDouble)) {
			return nil
		}
	default:
		return invalid("%s is not a file, a folder or a link", name)
	}
	return t.insert(name, m)
}

// insert adds a member and the folders above it.
func (t *members) insert(name string, m *member) error {
	if old, ok := t.all[name]; ok {
		if old.entry != m.entry || !bytes.Equal(old.data, m.data) {
			return invalid("it has two different entries for %s", name)
		}
		return nil
	}
	if len(t.all) > maxMembers {
		return invalid("it has more than %d entries", maxMembers)
	}
	t.all[name] = m
	folder := path.Dir(name)
	if parent, ok := t.all[folder]; ok && !parent.mode.IsDir() {
		return invalid("%s is below %s, which is a link or a file", name, folder)
	}
	if err := t.insert(folder, &member{entry: entry{mode: fs.ModeDir}}); err != nil {
		return err
	}
	t.all[folder].children = append(t.all[folder].children, path.Base(name))
	return nil
}

// set returns what Collect would take from a node with these files.
func (t *members) set(about label) (*Set, error) {
	c := collect(t, KubeletExtras()...)
	leftOut, err := t.unneeded(c)
	if err != nil {
		return nil, err
	}
	if len(c.files) == 0 {
		return nil, invalid("it has no file in %s", Folder)
	}
	for _, o := range c.leftOut {
		if o.Why == TooLarge || o.Why == TooMany { // through links
			return nil, invalid("it can't be read completely: %s", o)
		}
		if o.Irreplaceable {
			leftOut[o.Path] = o
		}
	}
	for _, o := range about.LeftOut {
		if _, there := c.taken[o.Path]; !there && printable(o.String()) {
			leftOut[o.Path] = o
		}
	}
	if !printable(about.Node) {
		return nil, invalid("the name of its node is invalid")
	}
	return &Set{Node: about.Node, Time: about.Time, Files: c.files, LeftOut: firstOmissions(slices.Collect(maps.Values(leftOut)))}, nil
}

// unneeded returns the files that c has not taken. It refuses those that tar would not have met on its way to a needed
// one, and links that leave the tar.
func (t *members) unneeded(c *collector) (map[string]Omission, error) {
	leftOut, folders := map[string]Omission{}, map[string]bool{}
	for name := range c.read {
		folders[path.Dir(name)] = true
	}
	nearby := slices.DeleteFunc(append(c.volumes, path.Dir(KubeletFlags)), func(volume string) bool { return within(Folder, volume) })
	for _, name := range slices.Sorted(maps.Keys(t.all)) {
		m := t.all[name]
		_, taken := c.taken[name]
		switch {
		case m.mode.IsDir(), taken, c.read[name]:
		case m.mode&fs.ModeSymlink != 0:
			if _, _, err := resolve(t, name); err != nil {
				return nil, invalid("the link %s leads to %s, which is not in the tar", name, m.link)
			}
		case within(name, Folder): // logs, and what kubeadm and recover have put aside
		case folders[path.Dir(name)] && !within(Folder, path.Dir(name)), within(name, nearby...):
			leftOut[name] = Omission{Path: name, Why: Unneeded}
		default:
			return nil, invalid("%s is outside %s, and no static pod in the tar names it", name, Folder)
		}
	}
	return leftOut, nil
}
