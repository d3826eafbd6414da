package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// record is what an auditor needs of one run. It is at the top of the JSON for an archive, for a snapshot and for an error.
type record struct {
	Verdict  verdict.Code      `json:"verdict"`
	Findings []verdict.Finding `json:"findings,omitempty"`
	Time     time.Time         `json:"time"` // of the start
	Finished time.Time         `json:"finished"`
	Version  string            `json:"version"` // of this program
	// Location is the archive or the snapshot, without secrets. It is empty if none was found, or if it is no valid address.
	Location    string   `json:"location"`
	EtcdVersion string   `json:"etcdVersion,omitempty"` // that the newest full backup or the snapshot names
	Compared    compared `json:"compared"`
	// Message is the error that follows a result.
	Message string `json:"message,omitempty"`
}

// compared adds what the flags have left out of a check.
type compared struct {
	verify.Compared
	Age      bool             `json:"age"`                // it was judged whether the backup is late
	Timeline store.TimelineID `json:"timeline,omitempty"` // no other was read
}

// failedVerification is the JSON of a run that has no result.
type failedVerification struct {
	record
	// With the record's Message, these are the fields of a [cli.ErrorReport].
	Hints    []string `json:"hints"`
	ExitCode int      `json:"exitCode"`
}

// conclude completes the record, and returns the error that ends the command. problem is what is wrong besides the result; it
// may be nil. The exit code follows from these two, so the verdict is set here, before anything is shown.
func (o *verifyOptions) conclude(ctx context.Context, found verdict.Code, problem error) error {
	o.record.Verdict, o.record.Finished = found, o.now()
	switch {
	case problem != nil:
		report := o.ReportOf(ctx, problem)
		o.record.Verdict, o.record.Message = verdict.Failed, input.HideSecrets(report.Message)
		if report.ExitCode == cli.ExitDamaged {
			o.record.Verdict = verdict.Damaged
		}
		return problem
	case len(o.Shortfalls()) > 0 && !slices.Contains([]verdict.Code{verdict.Lost, verdict.Damaged, verdict.NotVerified}, found):
		o.record.Verdict = verdict.Failed
		return nil // the session ends a run that has had a shortfall
	}
	return exitFor(found)
}

// recordFailure prints the record of a run that has ended with an error before its result. It returns that error.
func (o *verifyOptions) recordFailure(ctx context.Context, err error) error {
	concluded, forPrograms := o.record.Verdict != "", o.Output == "json" || o.Output == "yaml"
	if err == nil || concluded || !forPrograms {
		return err
	}
	err = o.conclude(ctx, verdict.Failed, err)
	report := o.ReportOf(ctx, err)
	failure := failedVerification{record: o.record, Hints: report.Hints, ExitCode: report.ExitCode}
	for i, hint := range failure.Hints { // they repeat the command line, and the record is shown to others
		failure.Hints[i] = input.HideSecrets(hint)
	}
	if printErr := o.PrintData(render.Object{Kind: "Error", Name: "verify", Value: failure}); printErr != nil {
		return errors.Join(err, printErr)
	}
	return err
}

// shownLocation returns a path or an address as another person can use it, without secrets. It is empty for an address that
// can't be read, because any part of that may be a secret.
func shownLocation(text string) string {
	if text == "-" {
		return text
	}
	if _, err := os.Stat(text); err == nil {
		if whole, err := filepath.Abs(text); err == nil {
			return whole
		}
	}
	location, err := store.ParseLocation(text)
	if err != nil {
		return ""
	}
	return input.HideKeys(location.String())
}

// newestEtcdVersion returns the version of etcd that has made the newest full backup, or "".
func newestEtcdVersion(timelines []*store.Contents) string {
	var newest store.Base
	for _, c := range timelines {
		for _, b := range c.Bases {
			if b.Time.After(newest.Time) {
				newest = b
			}
		}
	}
	return newest.Info.ServerVersion
}
