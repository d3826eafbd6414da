package health

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Version 1 of a recording has a verdict in each overview, and lacks the reads and writes that it rests on. This file
// works those out from the words that version 1 wrote, so don't change them with today's.

// verdictV1 is what a verdict of version 1 says about writes.
type verdictV1 struct {
	Summary string
	Reasons []string
}

// formerField returns how to read a field that only version 1 has, or nil.
func (d *decoder) formerField(in reflect.Value, name string) func() error {
	switch {
	case d.version != 1:
	case in.Type() == reflect.TypeFor[Facts]() && name == "Overview": // a copy of the Observation's
		return func() error { return d.in.Decode(new(json.RawMessage)) }
	case in.Type() == reflect.TypeFor[etcd.Overview]() && name == "Verdict": // it comes after Members
		return func() error {
			var v verdictV1
			err := d.in.Decode(&v)
			v.complete(in.Addr().Interface().(*etcd.Overview))
			return err
		}
	}
	return nil
}

// complete adds to an overview of version 1 what it lacks.
func (v verdictV1) complete(o *etcd.Overview) {
	for i, m := range o.Members {
		if m.Status == nil {
			o.Members[i].Waited = waitedV1(m)
			continue
		}
		o.Members[i].Read = readV1(m)
		if o.Members[i].Read == etcd.ReadPassed {
			o.Members[i].Write = v.writeThrough(m)
		}
	}
	o.Tally = etcd.TallyOf(o.Members)
}

func waitedV1(m etcd.MemberView) time.Duration {
	rest, late := strings.CutPrefix(m.Error, "no answer in ")
	limit, _, _ := strings.Cut(rest, ":")
	if waited, err := time.ParseDuration(limit); late && err == nil {
		return waited
	}
	return 0
}

func readV1(m etcd.MemberView) etcd.ReadResult {
	switch why, failed := strings.CutPrefix(m.Error, "answers, but a linearizable read failed: "); {
	case m.Status.Leader == 0:
		return etcd.ReadFailed
	case m.Status.Learner, failed && strings.HasPrefix(why, "no answer in "):
		return etcd.ReadUndecided
	case failed:
		return etcd.ReadFailed
	case strings.HasPrefix(m.Error, "answers, but its reads could not be checked"):
		return etcd.ReadUntried
	}
	return etcd.ReadPassed
}

// writeThrough returns what became of a write through a member that served reads.
func (v verdictV1) writeThrough(m etcd.MemberView) etcd.WriteResult {
	const none = "etcd serves reads, but answers no write"
	problems := append([]string{v.Summary}, v.Reasons...)
	switch {
	case slices.Contains(problems, none):
		return etcd.WriteSkipped
	case m.Error == "serves reads, but answers no write in time",
		slices.ContainsFunc(problems, func(text string) bool { return strings.HasPrefix(text, none) }):
		return etcd.WriteUnanswered
	}
	return etcd.WriteAnswered
}
