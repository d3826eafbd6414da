// Package reason has the reasons for which a deleted object does not come back as it was.
//
// Programs decide by a reason's [Code]. Its text is only for people, and for the JSON output.
package reason

import (
	"slices"
	"strings"
)

// Code is a kind of reason. The zero Code means that there is none.
type Code int

// Another object has the name.
const (
	ExistsAgain         Code = iota + 1 // and it is as good as the deleted one
	Replaced                            // and its content differs
	ReplacedEncrypted                   // and its content can't be compared
	ReplacedTerminating                 // and it is being deleted
	ReleaseReplaced                     // a record of Helm whose release was installed again
)

// The deletion has not ended, or began too early.
const (
	Terminating Code = iota + 100
	TerminatingHeld
	TerminatingEncrypted
	TerminatingNamespace
	TerminatingDefinition
	Postponed // until a namespace or a definition is gone
	BoundVolume
	AlreadyDeleting    // it is gone, and was being deleted at the chosen moment
	BeganEarlier       // it still exists, and was being deleted at the chosen moment
	BeganBeforeHistory // it is gone, and the history doesn't show how its deletion began
	Stuck              // it still exists, and the history doesn't show how its deletion began
	DeletedAgain
)

// Kubernetes creates the object again, or would have removed it anyway.
const (
	MadeByOwner Code = iota + 200
	ComesWithOwner
	MadeByService
	PodEnded
	JobFinished
	JobExpired
)

// Something that the object needs is missing, or taken.
const (
	NoNamespace Code = iota + 300
	NoDefinition
	NoType
	OldVersion
	OwnerGone
	OwnerUnseen
	OwnerReplaced
	OwnerStaysDeleted
	PodRunsOnce
	RolloutHeld
	AddressTaken
	PodRangeTaken
	VolumeGone
	VolumeTerminating
	VolumeAwaitsClaim
	VolumeTaken
	VolumeReclaimed
	VolumeNeedsAdmin
	ClaimGone
	AccountReplaced
	OpenShift
	Refused           // by the API server, which may accept it later
	NeedsMissing      // its owner, its namespace or its definition could not be created
	ReleaseIncomplete // a record of Helm, if an object of its release could not be created
)

// The stored value can't be read, by this program or by the API server.
const (
	Undecodable Code = iota + 400
	Encrypted
	EncryptedRisky
	EncryptedUndated
	EncryptedOwner
	EncryptedLabels
	Unreadable
	NeedsUnreadable
	OtherKey
	UnusedKey
	NotEncrypted
)

// The object was not asked for, although it probably belongs to the accident. Or no deletion of it was found.
const (
	BeforePeriod Code = iota + 500
	BeforeOwner
	BeforeNamespace
	BeforeDefinition
	BeforeReleaseNamespace
	NoDeletion
	NoDeletionOfType
	Undated
)

// An existing object is left as it is.
const (
	ChangedLater Code = iota + 600
	WrittenLater
	DeletedLater
	Outdated
	CreatedLater
	BeingDeleted
	HoldsOthers
	ReleaseUnread
	MayReplace
	NeedsConsent
	ChangedAgain
	CreatedAgain
	Unchangeable
	Unserved
	ReleaseHeld
	ReleaseCut
	ReleaseNewer
	NotReached
)

const again = "; run the same command again when it is gone"

// texts have {1} and {2} in the places of a reason's details.
var texts = map[Code]string{
	ExistsAgain:         "it exists again",
	Replaced:            "it exists again, with other content",
	ReplacedEncrypted:   "it exists again, and is encrypted, so its content may be another",
	ReplacedTerminating: "another object of this name is being deleted" + again,
	ReleaseReplaced:     "its Helm release was installed again, and Helm would take this record for the one that runs",

	Terminating:           "it is still being deleted" + again,
	TerminatingHeld:       "it is still being deleted, and waits for {1}" + again,
	TerminatingEncrypted:  "it is encrypted, and a finalizer holds up its deletion",
	TerminatingNamespace:  "namespace {1} is being deleted; name it too",
	TerminatingDefinition: "CRD {1} is being deleted; name it too",
	Postponed:             "it comes back when the deletion that it depends on has ended",
	BoundVolume:           "it works as long as its claim exists, but only an undelete in etcd can cancel its deletion",
	AlreadyDeleting:       "it was already being deleted at that moment",
	BeganEarlier:          "its deletion began earlier, so only an earlier state has it intact",
	BeganBeforeHistory:    "it was already being deleted at that moment",
	Stuck:                 "it has been in Terminating for longer than the history goes back",
	DeletedAgain:          "it was deleted again",

	MadeByOwner:    "its {1} makes it",
	ComesWithOwner: "it comes with its new {1}",
	MadeByService:  "its Service recreates it",
	PodEnded:       "it had ended",
	JobFinished:    "it had finished, and would run again",
	JobExpired:     "it had finished, and Kubernetes deletes it {1} after that",

	NoNamespace:       "namespace {1} does not exist, or is being deleted",
	NoDefinition:      "its definition, CRD {1}, does not exist",
	NoType:            "the API server has no such resource type",
	OldVersion:        "it is stored in version {1}, which CRD {2} no longer has",
	OwnerGone:         "its owner, {1} {2}, no longer exists, so Kubernetes would delete it again",
	OwnerUnseen:       "its owner, {1} {2}, no longer exists, or you may not see it",
	OwnerReplaced:     "its owner, {1} {2}, has a new UID",
	OwnerStaysDeleted: "its owner does not come back",
	PodRunsOnce:       "a Pod with restartPolicy {1} does not start again",
	RolloutHeld:       "a partition was holding its rollout, and a copy would give all its Pods the newest template",
	AddressTaken:      "its {1} belongs to {2} now",
	PodRangeTaken:     "its range of Pod addresses {1} belongs to Node {2} now; restart its kubelet to register it again",
	VolumeGone:        "its volume {1} no longer exists",
	VolumeTerminating: "its volume {1} is being deleted",
	VolumeAwaitsClaim: "its volume {1} waits for a new claim of that name",
	VolumeTaken:       "its volume {1} belongs to another claim now",
	VolumeReclaimed:   "it was released with the reclaim policy Delete, so its disk was probably deleted with it",
	VolumeNeedsAdmin:  "it is back, but only an administrator can give it its volume",
	ClaimGone:         "its claim {1} no longer exists, so Kubernetes would delete its disk",
	AccountReplaced:   "its ServiceAccount {1} is another one now, so Kubernetes would delete it again",
	OpenShift:         "only Kubernetes' own objects can be brought back, not those of OpenShift's API server: create it again",
	Refused:           "{1}",
	NeedsMissing:      "it needs {1}, and comes back with that",
	ReleaseIncomplete: "its Helm release is not complete without {1}, and it comes back with that",

	Undecodable:      "its value can't be read: {1}",
	Encrypted:        "its value is encrypted",
	EncryptedRisky:   "it is encrypted, so it is unknown whether it would do harm",
	EncryptedUndated: "it is encrypted, and may have belonged to an object that comes back; name it too, or pass --encryption-config",
	EncryptedOwner:   "its owner is encrypted; pass --encryption-config, or name it alone",
	EncryptedLabels:  "its labels are encrypted, so --selector can't tell whether you mean it",
	Unreadable:       "the API server can't read its stored value",
	NeedsUnreadable:  "the API server can't read its namespace, its definition or its claim",
	OtherKey:         "it is encrypted with another key than the existing ones, under the same key name",
	UnusedKey:        `it is encrypted by "{1}", which no other {2} use: if the API servers no longer have that key, listing them would fail`,
	NotEncrypted:     "it is not encrypted, and all other {1} are: if the API servers read only encrypted ones, they could list none of them",

	BeforePeriod:           "it was deleted just before --since, and seems to be part of the same accident",
	BeforeOwner:            "it was deleted just before its owner",
	BeforeNamespace:        "it was deleted just before its namespace",
	BeforeDefinition:       "it was deleted just before its CRD",
	BeforeReleaseNamespace: "it was deleted just before the namespace of its Helm release",
	Undated:                "its deletion shows no time, so it may be outside of the period",
	NoDeletion:             "it doesn't exist, and no deletion of it was found",
	NoDeletionOfType:       "no deletion of it was found, and its type is unknown or belongs to an aggregated API server",

	ChangedLater:  "{1} has changed {2} again",
	WrittenLater:  "{1} has changed it since",
	DeletedLater:  "it has been deleted since",
	Outdated:      "it was brought back, and has been changed and deleted again since",
	CreatedLater:  "another object has its name now",
	BeingDeleted:  "it is being deleted, and waits for {1}",
	MayReplace:    "it may have replaced an object that the API server has forgotten",
	ReleaseUnread: "Helm has also changed {1}, which you can't read",
	HoldsOthers:   "{1} would be deleted with it",
	NeedsConsent:  "that can destroy data, and needs its own consent",
	ChangedAgain:  "a controller or a webhook has changed {1} again",
	CreatedAgain:  "it was deleted, and something has created it again",
	Unchangeable:  "{1} can't be changed back",
	Unserved:      "its earlier state is stored as {1}, which the API server doesn't serve",
	ReleaseHeld:   "Helm's records stay as they are because of {1}",
	ReleaseCut:    "that Helm operation began earlier, and its records go back only as a whole",
	ReleaseNewer:  "Helm has written {1} since",
	NotReached:    "the command has ended before that",
}

// Reason is a code with its details, such as the name of a missing volume. Reasons can be compared with ==.
type Reason struct {
	Code    Code
	Details [2]string
}

// Of returns the reason with a code, and with the details that its text has.
func Of(code Code, details ...string) Reason {
	r := Reason{Code: code}
	copy(r.Details[:], details)
	return r
}

// String returns the reason as a part of a sentence about the object.
func (r Reason) String() string {
	return strings.NewReplacer("{1}", r.Details[0], "{2}", r.Details[1]).Replace(texts[r.Code])
}

// MarshalText implements [encoding.TextMarshaler].
func (r Reason) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// IsTerminating reports whether the object can come back once its deletion has ended.
func (r Reason) IsTerminating() bool {
	return r.Code == Terminating || r.Code == TerminatingHeld || r.Code == TerminatingEncrypted
}

// HasSuccessor reports whether another object has the name.
func (r Reason) HasSuccessor() bool {
	return slices.Contains([]Code{ExistsAgain, Replaced, ReplacedEncrypted, ReplacedTerminating}, r.Code)
}

// IsWaiting reports whether no copy of the object was sent, because another object could not be created.
func (r Reason) IsWaiting() bool { return r.Code == NeedsMissing || r.Code == ReleaseIncomplete }

// IsNotCreated reports whether the object has got no copy, and may get one once the cause is removed.
func (r Reason) IsNotCreated() bool {
	return r.IsWaiting() || slices.Contains([]Code{Refused, NoType, Encrypted, Undecodable, ReplacedTerminating}, r.Code)
}

// IsRebuilt reports whether Kubernetes creates the object again by itself.
func (r Reason) IsRebuilt() bool {
	return r.Code == MadeByOwner || r.Code == ComesWithOwner || r.Code == MadeByService
}

// IsOver reports whether the object would be gone without the accident too, or is of no use any more.
func (r Reason) IsOver() bool {
	switch r.Code {
	case AlreadyDeleting, BeganEarlier, PodEnded, JobFinished, JobExpired, ReleaseReplaced:
		return true
	default:
		return false
	}
}

// LacksOwner reports whether no owner of the object was found.
func (r Reason) LacksOwner() bool { return r.Code == OwnerGone || r.Code == OwnerUnseen }
