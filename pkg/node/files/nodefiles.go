// Package files collects, packs and stores the files of a control plane node that a backup of etcd lacks: the
// CAs, the encryption keys, the static pods' manifests, and what these name.
//
// A Set is one node's files in memory. Collect reads it from a node, ReadTar from a tar, and Open from an archive.
// All three apply the same rules, so a Set never has a file that doesn't belong to a control plane.
package files

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	// Limit is the most that the files of a Set have together, in bytes.
	Limit = 4 << 20
	// Folder is collected completely, except for its folders tmp and recover, and logs.
	Folder = "/etc/kubernetes"
	// Manifests is the folder of the static pods.
	Manifests = Folder + "/manifests"
	// KubeletFlags is where kubeadm writes the kubelet's flags.
	KubeletFlags = "/var/lib/kubelet/kubeadm-flags.env"

	maxFiles     = 2048
	maxPath      = 1024
	maxOmissions = 100
)

// KubeletExtras returns the files from which kubeadm's packages take KUBELET_EXTRA_ARGS. Only a tar that was made by hand
// has them: earlier releases would refuse an archive's files with one, and the agent would have to mount their folders.
func KubeletExtras() []string { return []string{"/etc/default/kubelet", "/etc/sysconfig/kubelet"} }

// Set is the files of one node.
type Set struct {
	Node    string    // empty for a tar that was made by hand
	Time    time.Time // when it was collected; zero for a tar that was made by hand
	Files   []File    // ascending by path
	LeftOut []Omission
}

// File is a regular file. A link is replaced by what it leads to.
type File struct {
	Path string      // on the node: absolute and clean
	Mode fs.FileMode // only permissions
	Data []byte
}

// Omission is a file or folder that a Set should have, and lacks. Logs, sockets and the system's files are none.
type Omission struct {
	Path string `json:"path"`
	Why  Reason `json:"why"`
	// Irreplaceable is set for keys and control plane manifests, and for a folder that has some.
	Irreplaceable bool `json:"irreplaceable,omitempty"`
}

func (o Omission) String() string { return o.Path + " (" + string(o.Why) + ")" }

// Reason says why a file was left out.
type Reason string

// The reasons.
const (
	Missing    Reason = "not found" // in a container, also if it is not mounted
	Unreadable Reason = "not readable"
	TooLarge   Reason = "over the limit of 4 MiB"
	TooMany    Reason = "too many files"
	Unneeded   Reason = "no static pod names it" // only in a tar
)

// File returns the file at a path.
func (s *Set) File(path string) (File, bool) {
	if i := slices.IndexFunc(s.Files, func(f File) bool { return f.Path == path }); i >= 0 {
		return s.Files[i], true
	}
	return File{}, false
}

// Size returns the bytes of all files.
func (s *Set) Size() (size int64) {
	for _, f := range s.Files {
		size += int64(len(f.Data))
	}
	return size
}

// Lacks returns the omissions without which the control plane can't be rebuilt.
func (s *Set) Lacks() []Omission {
	return slices.DeleteFunc(slices.Clone(s.LeftOut), func(o Omission) bool { return !o.Irreplaceable })
}

// Digest changes with the paths, modes and contents of the files. It confirms a guess of them, so don't publish it.
func (s *Set) Digest() [sha256.Size]byte {
	var list []byte
	for _, f := range s.Files {
		list = fmt.Appendf(list, "%q %o %x\n", f.Path, f.Mode, sha256.Sum256(f.Data))
	}
	return sha256.Sum256(list)
}

// printable reports whether a text is safe to show in a terminal, and no longer than a path may be.
func printable(text string) bool {
	return len(text) <= maxPath && utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// within reports whether a clean path is one of some folders, or below one.
func within(name string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool {
		rest, ok := strings.CutPrefix(name, folder)
		return ok && (rest == "" || rest[0] == '/' || folder == "/")
	})
}

// isManifest reports whether the kubelet reads a file as a static pod.
func isManifest(name string) bool {
	return path.Dir(name) == Manifests && !strings.HasPrefix(path.Base(name), ".")
}
