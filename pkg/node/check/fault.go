package check

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Kind is a kind of fault.
type Kind int

// The kinds.
const (
	Other Kind = iota
	NoKubelet
	Frozen
	Address
	PortTaken
	DiskFull
	DiskReadOnly
	Leftover
	Certificates
	Flags
	ImageTooOld
	MovedData
	NoData
	Damaged
	Removed
	OtherCluster
	NoService
	Permission
	DiskFails
	DiskHangs
	Locked
	Exhausted
	Diverged
	Cloned
	APIServerDown
)

// Fault is something that is wrong on the node.
type Fault struct {
	Kind  Kind
	Cause string
	// Fix is empty if the member needs other data. Where that comes from depends on the other members.
	Fix advice.Action
	// Level is how serious it is while etcd works. It is empty if it only explains why etcd does not.
	Level etcd.Level
	Stops bool // it can keep etcd from working

	logged bool // only the log shows it
}

// say is for a fix whose words depend on what the node shows.
func say(format string, values ...any) advice.Action {
	return advice.Worded(command.Textf(format, values...))
}

func (s *State) processFaults(now time.Time) []Fault {
	switch {
	case s.Process.Stopped:
		return []Fault{{Kind: Frozen, Stops: true, Cause: "etcd's process on this node is frozen",
			Fix: say("let it continue, on this node: kill -CONT %d", s.Process.PID)}}
	case s.WaitsForDisk, s.Process.PID != 0 && s.Run.SlowSince(now) > 0: // a look may fall between two slow writes
		return []Fault{{Kind: DiskHangs, Stops: true, Cause: "the disk of " + s.DataDir + " hangs or is slow: etcd waits for a write to it",
			Fix: advice.CheckDisk("this node")}}
	case s.Process.PID == 0 && s.NoKubelet && s.Distro == "kubeadm":
		return []Fault{{Kind: NoKubelet, Stops: true, Cause: "the kubelet, which starts etcd, does not run on this node",
			Fix: say("start it on this node: systemctl start kubelet; if it ends again, read its log: journalctl -u kubelet -n 50")}}
	}
	return nil
}

func (s *State) addressFaults() []Fault {
	if s.LostAddress == "" {
		return nil
	}
	if flag, own := s.strayListener(); flag != "" {
		return []Fault{{Kind: Address, Level: etcd.LevelCritical, Stops: true, Fix: advice.CorrectFlag(flag, "this node"),
			Cause: fmt.Sprintf("etcd's %s have %s, which is no address of this node; it advertises %s", flag, s.LostAddress, own)}}
	}
	cause := fmt.Sprintf("etcd's %s has the address %s, which this node no longer has", s.settings(), s.LostAddress)
	if len(s.Addresses) == 1 {
		cause += "; it has " + s.Addresses[0]
	}
	return []Fault{{Kind: Address, Level: etcd.LevelCritical, Stops: true, Cause: cause, Fix: s.addressFix()}}
}

// strayListener returns the flags that have LostAddress, if the node still has the address that its member advertises.
// LostAddress may then be another machine's.
func (s *State) strayListener() (flags, own string) {
	pod := s.Pods[0]
	own = cmp.Or(hostsOf(pod.PeerURLs)...)
	if !slices.Contains(s.Addresses, own) || slices.Contains(hostsOf(pod.ClientURLs), s.LostAddress) {
		return "", ""
	}
	return strings.Join(slices.DeleteFunc([]string{"listen-peer-urls", "listen-client-urls", "listen-metrics-urls"}, func(flag string) bool {
		return !slices.Contains(hostsOf(strings.Split(pod.Settings[flag].Value, ",")), s.LostAddress)
	}), " and "), own
}

// settings names what has etcd's flags.
func (s *State) settings() string {
	if s.system().Known() {
		return "configuration"
	}
	return "manifest"
}

// Free bytes on the disk.
const (
	noRoom     = 16 << 20
	logSegment = 64_000_000 // etcd allocates its log in files of this size (server/v3 storage/wal, SegmentSizeBytes)
	plenty     = 2 << 30    // above it, the share doesn't matter
)

func (s *State) diskFaults() (faults []Fault) {
	free := say("free space on this node's disk, but delete nothing in %s", filepath.Join(s.DataDir, "member"))
	switch d := s.Disk; {
	case d == nil:
	case d.ReadOnly && s.Live:
		faults = []Fault{{Kind: DiskReadOnly, Level: etcd.LevelCritical, Stops: true, Cause: "the disk of " + s.DataDir + " is read-only",
			Fix: say("repair its file system, and mount it for writing; the kernel's log has the reason: dmesg")}}
	case d.Free < noRoom:
		faults = []Fault{{Kind: DiskFull, Level: etcd.LevelCritical, Stops: true, Fix: free,
			Cause: fmt.Sprintf("the disk of %s is full (%s free)", s.DataDir, etcd.Size(d.Free))}}
	case d.Free < logSegment || d.Free < min(d.Size/20, plenty):
		faults = []Fault{{Kind: DiskFull, Level: etcd.LevelWarning, Stops: d.Free < logSegment, Fix: free,
			Cause: fmt.Sprintf("the disk of %s is nearly full (%s free)", s.DataDir, etcd.Size(d.Free))}}
	}
	if s.Data.Leftover == 0 {
		return faults
	}
	remove := say("delete what the defragmentation left, on this node: rm %s/db.tmp*", command.Quote(filepath.Join(s.DataDir, "member/snap")))
	if len(faults) > 0 && faults[0].Kind == DiskFull {
		faults[0].Fix = remove.Then(free)
	}
	return append(faults, Fault{Kind: Leftover, Level: etcd.LevelWarning, Fix: remove,
		Cause: fmt.Sprintf("a defragmentation that failed has left %s on this node's disk", etcd.Size(s.Data.Leftover))})
}

var minorVersion = regexp.MustCompile(`(?:^|:)v?3\.(\d+)\.\d[^/]*$`)

// minorOf returns x of a version 3.x.y, or of an image with such a tag. It returns 0 for anything else.
func minorOf(text string) (minor int) {
	if match := minorVersion.FindStringSubmatch(text); match != nil {
		minor, _ = strconv.Atoi(match[1]) // 0 if it is too large
	}
	return minor
}

func (s *State) imageFaults() []Fault {
	if s.Data.Database == nil || s.system().Known() { // RKE2 chooses the image itself
		return nil
	}
	image, data := minorOf(s.Pods[0].Image), minorOf(s.Data.Database.Version)
	if image == 0 || image >= data {
		return nil
	}
	return []Fault{{Kind: ImageTooOld, Stops: true,
		Cause: fmt.Sprintf("the manifest starts etcd 3.%d, which can't read this node's data of version 3.%d", image, data),
		Fix:   say("set the image in %s back to etcd 3.%d", s.Manifest, data)}}
}

// DataFaults returns what is wrong with the data directory.
func (s *State) DataFaults() []Fault {
	switch {
	case s.Data.Damaged && !s.Data.Blank():
		return []Fault{{Kind: Damaged, Stops: true, Cause: "etcd's database in " + s.DataDir + " is damaged"}}
	case !s.Data.Blank() && s.Data.Database == nil && s.Data.Dir != "" && s.Process.PID == 0:
		return []Fault{{Kind: Damaged, Stops: true, Cause: "etcd's database in " + s.DataDir + " is missing, or can't be read"}}
	case !s.Data.Blank() && s.Process.PID != 0 && s.Run.Skips():
		return []Fault{{Kind: Damaged, Stops: true, Cause: fmt.Sprintf("etcd's database in %s is at entry %d, but its write-ahead log only at %d: "+
			"either that log was lost or damaged, or the database was copied in", s.DataDir, s.Run.Applied, s.Run.LastEntry)}}
	case !s.Data.Blank():
		return nil
	case s.Elsewhere.Dir != "":
		return []Fault{s.Moved()}
	case s.Data.Database != nil && s.Data.Database.Revision > 1:
		return []Fault{{Kind: NoData, Stops: true, Cause: s.withoutLog("etcd has no write-ahead log")}}
	}
	return []Fault{{Kind: NoData, Stops: true, Cause: "etcd has no data in " + s.DataDir}}
}

func (s *State) withoutLog(cause string) string {
	return fmt.Sprintf("%s; its database in %s is still there, at revision %d", cause, s.DataDir, s.Data.Database.Revision)
}

// whyBehind says why a member that has data knows less than it has confirmed. An etcd that starts without its log begins
// an empty one, whereas every earlier state of a disk has entries. Only a founder adds some at once, one for each member.
// etcd takes a damaged record for a torn write if its length is wrong, and cuts the log off there (server/v3 storage/wal, Repair).
func (s *State) whyBehind() string {
	if strings.Contains(s.Log.Text, emptyLog) {
		return s.withoutLog("etcd has started without its write-ahead log")
	}
	return "etcd's data in " + s.DataDir + " is older than what this member has confirmed, as after its disk was taken back, or its log was lost or damaged"
}

// Moved returns the fault of a manifest that doesn't lead to the data in Elsewhere.
func (s *State) Moved() Fault {
	fix := say("change --data-dir and its volume in %s back to %s", s.Manifest, s.Elsewhere.Dir)
	if system := s.system(); system.Known() {
		fix = say("change the data directory in %s back to %s; %s", system.Place(), s.Elsewhere.Dir, system.ThenRestart())
	}
	return Fault{Kind: MovedData, Stops: true, Fix: fix,
		Cause: fmt.Sprintf("etcd's %s leads to %s, but the data is in %s, last written at %s", s.settings(), s.DataDir, s.Elsewhere.Dir, s.Elsewhere.Written.UTC().Format(time.RFC3339))}
}

// logFaults returns the fault in the log, compared with what the node shows now.
func (s *State) logFaults() []Fault {
	if s.Log == nil {
		return nil
	}
	f, again := s.Log.Fault("this node", s.Manifest), say("start etcd now, without the kubelet's pause, on this node: systemctl restart kubelet")
	if s.system().Known() {
		f, again = s.serviceLogFault(), say("start it again, on this node: %s", s.start())
	}
	over := f.Kind == Address && s.Live && s.LostAddress == "" ||
		f.Kind == DiskFull && s.Disk != nil && s.Disk.Free > 4*logSegment || f.Kind == DiskReadOnly && s.Live && s.Disk != nil && !s.Disk.ReadOnly
	if f.Kind == NoData && s.Data.Database != nil && !s.Data.Blank() {
		f.Cause = s.whyBehind() + "; " + f.Cause
	}
	if db := s.Data.Database; db != nil && f.Kind == Other && !s.system().Known() {
		if image, data := minorOf(s.Pods[0].Image), minorOf(db.Version); data > 0 && image > data {
			f.Cause = fmt.Sprintf("etcd 3.%d doesn't start, and this node's data is still of version 3.%d; %s", image, data, f.Cause)
			f.Fix = advice.UndoUpgrade(s.Manifest, data).Unless(advice.AboutSetting, advice.Correct("this node"))
		}
	}
	if over {
		f.Cause += "; that is no longer so"
		f.Fix = again
	}
	return []Fault{f}
}

// goStruct matches from where etcd prints one of its values, such as its member list. [Exit.Text] ends in the middle of that.
var goStruct = regexp.MustCompile(` &?\{[A-Z]\w*:.*`)

// Quote returns etcd's words, as far as they are meant for people.
func (e Exit) Quote() string { return goStruct.ReplaceAllString(e.Text, "") }

// Fault returns the fault of an etcd that logged e on node, and that manifest starts.
func (e Exit) Fault(node, manifest string) Fault {
	f := Fault{Kind: e.Kind, Stops: true, logged: true, Cause: fmt.Sprintf("etcd's log on %s says: %s", node, e.Quote())}
	switch e.Kind {
	case DiskFull:
		f.Fix = say("free space on the disk of %s", node)
	case DiskReadOnly:
		f.Fix = say("repair the file system of etcd's disk on %s, and mount it for writing", node)
	case Address:
		f.Fix = say("give %s its old address back", node).Or(say("write the new address into the manifest %s", manifest))
	case PortTaken:
		f.Fix = say("stop the program that has etcd's port on %s; this shows it: ss -ltnp", node)
	case Flags:
		f.Fix = say("correct that flag in %s on %s", manifest, node)
		if _, flag, ok := strings.Cut(e.Text, "not defined: -"); ok {
			f.Fix = say("remove the flag --%s from %s on %s", strings.TrimLeft(flag, "-"), manifest, node)
		}
	case Permission:
		f.Fix = say("make etcd's user the owner of that file on %s; if it is the owner, check the file's mode and its SELinux label", node)
	case DiskFails:
		f.Fix = advice.CheckDisk(node)
	case Locked:
		f.Fix = say("stop the other program that has etcd's data open on %s; this shows it: lslocks", node)
	case Exhausted:
		f.Fix = say("raise that limit for etcd on %s", node)
	case Damaged:
		f.Cause = "etcd's data is damaged; " + f.Cause
	case OtherCluster:
		f.Cause += "; either a member has started without its write-ahead log, or it was restored by itself"
	case Diverged:
		f.Cause = "this member has other data than its peers; " + f.Cause
	case ImageTooOld:
		f.Fix = say("set the image in %s on %s back to the version of etcd that ran before", manifest, node)
	case Certificates:
		f.Fix = say("create a new certificate for etcd on %s, or correct its path in %s", node, manifest)
	}
	return f
}
