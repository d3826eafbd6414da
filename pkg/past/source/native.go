package source

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// This part of the package finds the snapshots that k3s and RKE2 take by themselves: through their ETCDSnapshotFile objects, or in
// a server's folder. They are not encrypted. https://docs.k3s.io/cli/etcd-snapshot
//
// An object only says that a snapshot exists. It is read only from a folder or a bucket that a server's own flags name.

// NativeSnapshot is one copy of a snapshot.
type NativeSnapshot struct {
	Name string `json:"name"`
	// Node has it on its disk. It is empty for a copy in S3.
	Node string `json:"node,omitempty"`
	// Location is its path on Node, or s3://BUCKET/KEY.
	Location string    `json:"location"`
	Time     time.Time `json:"time"`
	Bytes    int64     `json:"bytes"`

	object string    // the name of its ETCDSnapshotFile
	s3     *s3Server // nil for a file on Node
}

// InS3 reports whether the copy is in a bucket.
func (s NativeSnapshot) InS3() bool { return strings.HasPrefix(s.Location, "s3://") }

// NativeSet is the snapshots of a cluster, or of one server.
type NativeSet struct {
	Distro distro.ID
	// Snapshots are the newest first. Of two copies, the one in S3 is first.
	Snapshots []NativeSnapshot
	// Servers has the flags of each server that runs etcd, by node.
	Servers map[string]NativeFlags
	// Every is the time between two snapshots; 0 if that is not known, or if they are turned off.
	Every time.Duration
}

// Maker returns the distribution's name.
func (s NativeSet) Maker() string { return distro.System{ID: s.Distro}.Name() }

// Where says where the newest snapshot is. There must be one.
func (s NativeSet) Where() string {
	if newest := s.Snapshots[0]; !newest.InS3() {
		return "on the disk of " + newest.Node
	}
	return "in S3"
}

// Named returns the copies of a snapshot: all for the name of its file, or the one for the name of an object.
func (s NativeSet) Named(name string) []NativeSnapshot {
	return slices.DeleteFunc(slices.Clone(s.Snapshots), func(one NativeSnapshot) bool { return one.Name != name && one.object != name })
}

func (s *NativeSet) sort() {
	slices.SortFunc(s.Snapshots, func(a, b NativeSnapshot) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node))
	})
}

var (
	// fileName matches NAME-NODE-SECONDS, and objectName what k3s makes of it (pkg/etcd/snapshot/types.go).
	fileName   = regexp.MustCompile(`^\w[\w.-]*-(\d{10})(\.zip)?$`)
	objectName = regexp.MustCompile(`^(local|s3)-[\w.-]+-[0-9a-f]{6}$`)
)

// IsNativeName reports whether a text looks like the name of a snapshot, or of its object. Such a name is never a path.
func IsNativeName(text string) bool {
	return fileName.MatchString(text) || objectName.MatchString(text)
}

// NativeFlags are a server's flags, without their dashes.
type NativeFlags map[string]string

func (f NativeFlags) isOn(name string) bool {
	on, _ := strconv.ParseBool(f[name])
	return on
}

// Schedule returns the cron schedule of the server's snapshots, or "" if it takes none.
func (f NativeFlags) Schedule() string {
	if f.isOn("etcd-disable-snapshots") {
		return ""
	}
	return cmp.Or(f["etcd-snapshot-schedule-cron"], "0 */12 * * *")
}

// Folder returns where a server with etcd's data in dataDir keeps its snapshots. It is empty if that is no absolute path.
func (f NativeFlags) Folder(dataDir string) string {
	folder := cmp.Or(f["etcd-snapshot-dir"], path.Join(dataDir, "../snapshots"))
	if !path.IsAbs(folder) {
		return ""
	}
	return path.Clean(folder)
}

// NativeOnNode returns the snapshots in the folder of a server whose disk is mounted at root.
func NativeOnNode(root, node string, system distro.System, flags NativeFlags) (NativeSet, error) {
	set, folder := NativeSet{Distro: system.ID, Servers: map[string]NativeFlags{node: flags}}, flags.Folder(system.Data())
	if folder == "" {
		return set, errors.New("etcd-snapshot-dir is no absolute path")
	}
	entries, err := os.ReadDir(filepath.Join(root, folder))
	if errors.Is(err, fs.ErrNotExist) { // the first snapshot creates it
		return set, nil
	}
	for _, entry := range entries {
		match := fileName.FindStringSubmatch(entry.Name()) // one that is being written ends with .part
		info, failed := entry.Info()
		if match == nil || failed != nil || !info.Mode().IsRegular() || info.Size() == 0 {
			continue
		}
		seconds, _ := strconv.ParseInt(match[1], 10, 64) // ten digits
		set.Snapshots = append(set.Snapshots, NativeSnapshot{
			Name: entry.Name(), Node: node, Location: path.Join(folder, entry.Name()), Time: time.Unix(seconds, 0).UTC(), Bytes: info.Size(),
		})
	}
	set.sort()
	return set, err
}
