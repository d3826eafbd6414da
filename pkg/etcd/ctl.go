package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Ctl reads a member with etcdctl. Run must run etcdctl with args and return its standard output. Ctl
// understands the JSON of etcdctl 3.4 to 3.7.
type Ctl struct {
	Run func(ctx context.Context, args ...string) ([]byte, error)
	// MetricsPage reads a page from the member's metrics URL. It may be nil.
	MetricsPage func(ctx context.Context, path string) (Page, error)
}

// Status runs `endpoint status -w json`. Latency is 0, because the time that Run takes says nothing about the
// member.
func (c *Ctl) Status(ctx context.Context) (Status, error) {
	var answers []struct {
		Endpoint string
		Status   *ctlStatus
	}
	if err := c.read(ctx, &answers, "endpoint", "status"); err != nil {
		return Status{}, err
	}
	if len(answers) != 1 || answers[0].Status == nil {
		return Status{}, fmt.Errorf("etcdctl endpoint status: %d answers, want one", len(answers))
	}
	return answers[0].Status.status(time.Now()), nil
}

// HashKV runs `endpoint hashkv -w json`. See [Client.HashKV].
func (c *Ctl) HashKV(ctx context.Context, revision int64) (Hash, error) {
	var answers []struct {
		HashKV *struct {
			Header struct {
				MemberID ctlNumber `json:"member_id"`
				Revision int64     `json:"revision"`
			} `json:"header"`
			Hash            uint32 `json:"hash"`
			CompactRevision int64  `json:"compact_revision"`
			HashRevision    int64  `json:"hash_revision"`
		}
	}
	args := []string{"endpoint", "hashkv", "--rev=" + strconv.FormatInt(revision, 10)}
	if end, bounded := ctx.Deadline(); bounded { // etcdctl's usual limit is too short for a large database
		args = append(args, "--command-timeout="+max(time.Until(end).Round(time.Second), time.Second).String())
	}
	if err := c.read(ctx, &answers, args...); err != nil {
		for _, known := range []error{rpctypes.ErrCompacted, rpctypes.ErrFutureRev, rpctypes.ErrPermissionDenied} {
			if strings.Contains(err.Error(), known.Error()) {
				return Hash{}, known
			}
		}
		return Hash{}, err
	}
	if len(answers) != 1 || answers[0].HashKV == nil {
		return Hash{}, errors.New("etcdctl endpoint hashkv: no answer")
	}
	h := answers[0].HashKV
	return Hash{MemberID: ID(h.Header.MemberID), Hash: h.Hash, HashRevision: h.HashRevision, CompactRevision: h.CompactRevision, Revision: h.Header.Revision}, nil
}

// Members runs `member list -w json`, with a serializable read if etcdctl supports that (since 3.6).
func (c *Ctl) Members(ctx context.Context) ([]Member, error) {
	var answer struct{ Members []ctlMember }
	err := c.read(ctx, &answer, "member", "list", "--consistency=s")
	if err != nil && strings.Contains(err.Error(), "unknown flag") {
		err = c.read(ctx, &answer, "member", "list")
	}
	if err != nil {
		return nil, err
	}
	members := make([]Member, len(answer.Members))
	for i, m := range answer.Members {
		members[i] = Member{ID: ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
	}
	return members, nil
}

// Alarms runs `alarm list -w json`.
func (c *Ctl) Alarms(ctx context.Context) ([]Alarm, error) {
	var answer struct{ Alarms []ctlAlarm }
	if err := c.read(ctx, &answer, "alarm", "list"); err != nil {
		return nil, err
	}
	alarms := make([]Alarm, len(answer.Alarms))
	for i, a := range answer.Alarms {
		alarms[i] = Alarm{MemberID: ID(a.MemberID), Type: string(a.Alarm)}
	}
	return alarms, nil
}

// Health runs `endpoint health -w json`. It only checks whether the linearizable read succeeded. etcdctl also
// calls a member unhealthy if there is an alarm, which Health ignores.
func (c *Ctl) Health(ctx context.Context) error {
	var answers []struct {
		Health bool
		Error  string
	}
	if err := c.read(ctx, &answers, "endpoint", "health"); err != nil {
		return untriedError{err}
	}
	if len(answers) != 1 {
		return fmt.Errorf("etcdctl endpoint health: %d answers, want one", len(answers))
	}
	answer := answers[0]
	if answer.Health || ctlReadPassed(answer.Error) {
		return nil
	}
	if answer.Error == context.DeadlineExceeded.Error() { // etcdctl's --command-timeout
		return fmt.Errorf("linearizable read: %w", context.DeadlineExceeded)
	}
	return fmt.Errorf("linearizable read: %s", answer.Error)
}

// untriedError means that etcdctl has not reported on its read, which says nothing about the member.
type untriedError struct{ error }

func (e untriedError) Unwrap() error { return e.error }

// ctlReadPassed reports whether etcdctl's error occurred after its read had succeeded, when it asked
// for alarms (etcdctl/ctlv3/command, epHealthCommandFunc). For ErrUserEmpty see Client.Health.
func ctlReadPassed(text string) bool {
	return strings.HasPrefix(text, "Active Alarm(s)") || text == "Unable to fetch the alarm list" ||
		text == rpctypes.ErrUserEmpty.Error()
}

// read runs etcdctl and decodes its output. It ignores a failure of etcdctl if there is valid output, because
// endpoint health fails if the member is unhealthy.
func (c *Ctl) read(ctx context.Context, into any, args ...string) error {
	what := "etcdctl " + strings.Join(args, " ")
	out, runErr := c.Run(ctx, append(args, "-w", "json")...)
	out = bytes.TrimSpace(out)
	if runErr != nil && (len(out) == 0 || string(out) == "null") {
		return fmt.Errorf("%s: %w", what, runErr)
	}
	if err := json.Unmarshal(out, into); err != nil {
		return errors.Join(fmt.Errorf("%s: decode answer: %w", what, err), runErr)
	}
	return nil
}

// ctlStatus is the Status in the output of `endpoint status -w json`. It is etcd's StatusResponse. Older
// versions lack some fields (isLearner is new in 3.4, storageVersion and dbSizeQuota in 3.6).
type ctlStatus struct {
	Header struct {
		ClusterID ctlNumber `json:"cluster_id"`
		MemberID  ctlNumber `json:"member_id"`
		Revision  int64     `json:"revision"`
	} `json:"header"`
	Version          string    `json:"version"`
	DBSize           int64     `json:"dbSize"`
	DBSizeInUse      int64     `json:"dbSizeInUse"`
	DBSizeQuota      int64     `json:"dbSizeQuota"`
	Leader           ctlNumber `json:"leader"`
	RaftIndex        ctlNumber `json:"raftIndex"`
	RaftTerm         ctlNumber `json:"raftTerm"`
	RaftAppliedIndex ctlNumber `json:"raftAppliedIndex"`
	Errors           []string  `json:"errors"`
	IsLearner        bool      `json:"isLearner"`
	StorageVersion   string    `json:"storageVersion"`
}

func (s *ctlStatus) status(at time.Time) Status {
	return Status{
		ClusterID:      ID(s.Header.ClusterID),
		MemberID:       ID(s.Header.MemberID),
		Leader:         ID(s.Leader),
		Learner:        s.IsLearner,
		Version:        s.Version,
		StorageVersion: s.StorageVersion,
		Revision:       s.Header.Revision,
		RaftTerm:       uint64(s.RaftTerm),
		RaftIndex:      uint64(s.RaftIndex),
		RaftApplied:    uint64(s.RaftAppliedIndex),
		DBSize:         s.DBSize,
		DBSizeInUse:    s.DBSizeInUse,
		DBSizeQuota:    s.DBSizeQuota,
		Errors:         s.Errors,
		At:             at,
	}
}

type ctlMember struct {
	ID         ctlNumber `json:"ID"`
	Name       string    `json:"name"`
	PeerURLs   []string  `json:"peerURLs"`
	ClientURLs []string  `json:"clientURLs"`
	IsLearner  bool      `json:"isLearner"`
}

type ctlAlarm struct {
	MemberID ctlNumber    `json:"memberID"`
	Alarm    ctlAlarmType `json:"alarm"`
}

// ctlNumber is an unsigned 64-bit number, which a float64 could not represent exactly. It may be in quotes,
// as in protobuf's own JSON.
type ctlNumber uint64

func (n *ctlNumber) UnmarshalJSON(text []byte) error {
	value, err := strconv.ParseUint(strings.Trim(string(text), `"`), 10, 64)
	if err != nil {
		return fmt.Errorf("parse number %s: %w", text, err)
	}
	*n = ctlNumber(value)
	return nil
}

// ctlAlarmType is the name of an etcdserverpb.AlarmType. In JSON it may also be the number.
type ctlAlarmType string

func (t *ctlAlarmType) UnmarshalJSON(text []byte) error {
	switch name := strings.Trim(string(text), `"`); name {
	case "0":
		*t = "NONE"
	case "1":
		*t = "NOSPACE"
	case "2":
		*t = "CORRUPT"
	default:
		*t = ctlAlarmType(name)
	}
	return nil
}
