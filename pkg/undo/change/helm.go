package change

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// This file keeps Helm's records in step with the objects of their release.

func (s *Step) isRecord() bool {
	_, version := history.RecordOf(s.Object.Object)
	return version > 0
}

// IsRunningRelease reports whether the step deletes the record of a Helm operation that has not ended.
func (s *Step) IsRunningRelease() bool {
	now, err := registry.Metadata(s.now)
	deletesRecord := s.isRecord() && s.Verb == Delete && s.Acts()
	return deletesRecord && err == nil && strings.HasPrefix(now.Labels["status"], "pending-")
}

// holdRecords leaves all of a Helm release's records as they are, if one of them is left, or if one of its objects was refused.
// Helm would otherwise find two deployed versions, or none. missing has an object for each release that is not back whole.
func holdRecords(steps []*Step, missing map[string]registry.Object) {
	causes := map[string]registry.Object{}
	for _, s := range steps {
		release, _ := history.RecordOf(s.Object.Object)
		switch left := s.Reason.Code != 0 && s.Reason.Code != reason.ReleaseHeld; {
		case left && release != "":
			causes[release] = s.Object.Object
		case s.Reason.Code == reason.Refused:
			causes[s.release] = s.Object.Object
		}
	}
	for _, s := range where(steps, (*Step).isRecord) {
		release, _ := history.RecordOf(s.Object.Object)
		for _, found := range []map[string]registry.Object{causes, missing} {
			if cause, held := found[release]; held && s.Acts() {
				s.Reason = reason.Of(reason.ReleaseHeld, cause.String())
			}
		}
	}
}

// HoldUnread leaves a release's records as they are, if its manifest has changed for an object whose history can't be read.
func HoldUnread(steps []Step, isUnread func(*metav1.PartialObjectMetadata) bool) {
	records := map[string][]*Step{}
	for _, s := range where(pointers(steps), (*Step).isRecord) {
		release, _ := history.RecordOf(s.Object.Object)
		records[release] = append(records[release], s)
	}
	for _, own := range records {
		for _, document := range changedDocuments(own) {
			var object metav1.PartialObjectMetadata
			if input.UnmarshalYAML([]byte(document), &object) != nil || object.Kind == "" || !isUnread(&object) {
				continue
			}
			for _, s := range own {
				s.block(reason.ReleaseUnread, object.Kind+" "+strings.TrimPrefix(object.Namespace+"/"+object.Name, "/"))
			}
		}
	}
}

// changedDocuments returns the objects that are not the same in the manifests of all of a release's records.
func changedDocuments(records []*Step) (changed []string) {
	counts := map[string]int{}
	for _, s := range records {
		for _, document := range slices.Compact(slices.Sorted(strings.SplitSeq("\n"+history.ReadRecord(s.made).Manifest, "\n---"))) {
			counts[strings.TrimSpace(document)]++
		}
	}
	for document, count := range counts {
		if count < max(len(records), 2) { // an installation has only one record
			changed = append(changed, document)
		}
	}
	slices.Sort(changed)
	return changed
}
