package restore

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Target is a member that gets a data directory.
type Target struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	Dir      string   `json:"dir"` // the data directory: Dir/member/snap/db …
}

// DefaultBump is added to the highest known revision of a Kubernetes key space.
const DefaultBump = 1_000_000_000

// maxRevision leaves the cluster enough revisions for its whole life.
const maxRevision = math.MaxInt64 / 2

// Options configures NewPlan.
type Options struct {
	// Members are all members of the new cluster. If there are none, the snapshot's are used.
	Members []Target
	// Only is the member to build; empty means all.
	Only string
	// DataDir is the data directory of Only, if Members names none.
	DataDir string
	// OutDir gets one directory per member that has no Dir.
	OutDir string
	// Bump is added to the highest known revision, and everything up to there is marked as compacted. A negative value
	// means DefaultBump if the snapshot is from a Kubernetes cluster, and 0 otherwise.
	Bump int64
	// HighestKnown is the highest revision known from elsewhere, for example from the running
	// cluster.
	HighestKnown int64
	// TargetVersion is the minor version of etcd that will use the data, such as "3.5"; empty means
	// the snapshot's.
	TargetVersion string
	ClearAlarms   bool
	// Token is the value of --initial-cluster-token; empty means a new, unique one. Members that
	// are built by separate plans find each other only if they have the same token. One that the first of
	// those plans made also decides the revision, in place of Bump and HighestKnown.
	Token string
	// Consume lets Run make the temporary file that the snapshot is in a member's database, if it is on that disk.
	Consume bool
}

// Plan is what Run will do.
type Plan struct {
	Snapshot      snapshot.File     `json:"snapshot"`
	Members       []Target          `json:"members"` // all members of the new cluster
	Build         []Target          `json:"build"`   // the members that Run builds
	Token         string            `json:"token"`   // initial-cluster-token, unique to this plan
	Bump          int64             `json:"bump"`    // 0 if revisions stay the same
	NewRevision   int64             `json:"newRevision"`
	TargetVersion string            `json:"targetVersion,omitempty"`
	ClearAlarms   bool              `json:"clearAlarms"`
	ScratchDir    string            `json:"scratchDir,omitempty"` // always empty; part of the JSON that scripts read
	Warnings      []warning.Warning `json:"warnings,omitempty"`
	DiskBytes     int64             `json:"diskBytes"` // peak space needed across all disks

	// Room and MayRepeat are set only by [PlanDirectories]. MayRepeat means that the new revision may not be above those
	// of an earlier restore of the same backup.
	Room      Room `json:"-"`
	MayRepeat bool `json:"-"`

	consume bool
	flags   map[string]map[string]string // that each member's command gets besides those of the restore
}

// NewPlan plans a restore. It changes nothing, and only checks whether the targets exist. Errors wrap ErrExists or
// ErrMembers, or report conflicting options.
func NewPlan(file *snapshot.File, options Options) (*Plan, error) {
	p := &Plan{
		Snapshot: *file, ClearAlarms: options.ClearAlarms,
		Token: options.Token, Warnings: slices.Clone(file.Warnings), consume: options.Consume,
	}
	if p.Token == "" {
		p.Token = NewToken()
	}
	for _, step := range []func(Options) error{p.setMembers, p.setBuild, p.setSharedRevision, p.setVersion} {
		if err := step(options); err != nil {
			return nil, err
		}
	}
	for _, target := range p.Build {
		if err := checkVacant(target.Dir); err != nil {
			return nil, fmt.Errorf("restore member %s: %w", target.Name, err)
		}
	}
	p.warnAboutOthers(options)
	p.warnAboutAlarms()
	p.DiskBytes = p.diskBytes()
	return p, nil
}

// NewToken returns an initial-cluster-token with a random part for uniqueness and a timestamp for human readers.
func NewToken() string {
	var b [4]byte
	rand.Read(b[:]) // never fails
	return "kubectl-etcd-" + time.Now().UTC().Format("20060102T150405Z") + "-" + hex.EncodeToString(b[:])
}

func (p *Plan) warn(reason warning.Reason, format string, args ...any) {
	p.Warnings = append(p.Warnings, warning.Advisory(reason, format, args...))
}

// setBuild chooses the members to build and their directories.
func (p *Plan) setBuild(options Options) error {
	for i := range p.Members {
		member := &p.Members[i]
		if options.Only != "" && member.Name != options.Only {
			continue
		}
		dir, err := directory(*member, options)
		if err != nil {
			return err
		}
		member.Dir = dir
		p.Build = append(p.Build, *member)
	}
	if len(p.Build) == 0 {
		return fmt.Errorf("%w: there is no %q among %s", ErrNoMember, options.Only, strings.Join(names(p.Members), ", "))
	}
	return distinctDirs(p.Build)
}

// Complete reports whether the plan builds every member of the new cluster.
func (p *Plan) Complete() bool { return len(p.Build) == len(p.Members) }

// warnAboutOthers warns if other members have to be built separately: with a different token they won't form a cluster,
// and with a different revision their data differs.
func (p *Plan) warnAboutOthers(options Options) {
	if p.Complete() || options.Token != "" {
		return
	}
	p.warn(warning.Chosen, "only member %s is restored: restore the others, too, with the commands that follow (token %s, revision %d)",
		options.Only, p.Token, p.NewRevision)
}

// directory returns the absolute path of a member's data directory.
func directory(member Target, options Options) (string, error) {
	dir := member.Dir
	switch {
	case dir != "":
	case options.DataDir != "" && options.Only == member.Name:
		dir = options.DataDir
	case options.OutDir != "":
		// The name may come from the file: it must not lead out of OutDir.
		if !filepath.IsLocal(member.Name) || strings.ContainsAny(member.Name, `/\`) || member.Name == "." {
			return "", fmt.Errorf("%w: a directory can't have the name of member %q", ErrMembers, member.Name)
		}
		dir = filepath.Join(options.OutDir, member.Name)
	default:
		return "", fmt.Errorf("restore member %s: no directory to put it into", member.Name)
	}
	return filepath.Abs(dir)
}

func distinctDirs(targets []Target) error {
	seen := map[string]string{}
	for _, t := range targets {
		if other, ok := seen[t.Dir]; ok {
			return fmt.Errorf("%w: %s and %s have the same directory %s", ErrMembers, other, t.Name, t.Dir)
		}
		seen[t.Dir] = t.Name
	}
	return nil
}

// setRevision decides how far revisions are raised. Clients remember revisions. A watch from a
// revision that the restored cluster has not reached yet is accepted silently and misses everything
// up to it (kubernetes/kubernetes#107457). A watch from a compacted revision is refused, and the
// client reads everything again.
func (p *Plan) setRevision(options Options) error {
	contents := p.Snapshot.Contents
	p.Bump = options.Bump
	if p.Bump < 0 {
		p.Bump = 0
		if contents.Kubernetes {
			p.Bump = DefaultBump
		}
	}
	p.NewRevision = contents.Revision
	if p.Bump == 0 {
		if options.HighestKnown > contents.Revision {
			p.warn(warning.Chosen, "revisions go back from %d to %d: after the restore, restart the API servers and all controllers, or they miss changes",
				options.HighestKnown, contents.Revision)
		}
		return nil
	}
	highest := max(contents.Revision, options.HighestKnown)
	if p.Bump > maxRevision || highest > maxRevision-p.Bump {
		return fmt.Errorf("bump revision %d by %d: the result is too close to etcd's maximum revision", highest, p.Bump)
	}
	p.NewRevision = highest + p.Bump
	return nil
}

func (p *Plan) warnAboutAlarms() {
	var kinds []string
	for _, alarm := range p.Snapshot.Alarms {
		kinds = append(kinds, alarm.Type)
		if alarm.Type == "CORRUPT" && p.ClearAlarms {
			p.warn(warning.Cost,
				"etcd had reported that the data of member %s differs from the others' (alarm CORRUPT): if this backup is from that member, restore another one",
				p.oldName(alarm.MemberID))
		}
	}
	if len(kinds) == 0 || p.ClearAlarms {
		return
	}
	p.warn(warning.Chosen,
		"the snapshot was taken under an alarm (%s), and the restored cluster starts with it: it refuses writes until the alarm is cleared; "+
			"restore without --clear-alarms=false to leave it out", strings.Join(kinds, ", "))
}

// oldName returns the name of a member of the snapshot, or else its ID.
func (p *Plan) oldName(id etcd.ID) string {
	for _, m := range p.Snapshot.Members {
		if m.ID == id && m.Name != "" {
			return m.Name
		}
	}
	return id.String()
}

const (
	walBytes    = 64 << 20 // etcd preallocates a segment (wal.SegmentSizeBytes)
	growthBytes = 16 << 20 // bbolt grows a file in steps of this size (common.DefaultAllocSize)
)

// diskBytes returns the peak space needed across all file systems.
func (p *Plan) diskBytes() int64 { return int64(len(p.Build)) * p.memberBytes() }

func (p *Plan) memberBytes() int64 { return p.databaseSize() + growthBytes + walBytes }
