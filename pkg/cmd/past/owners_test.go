package past

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestControllerThatDoesNotBringItBack(t *testing.T) {
	s := newStage(t)
	s.put("owners/default/here")
	s.put("owners/kube-system/elsewhere")
	s.put("owners/default/restored", `"uid": "other"`)
	for name, owner := range map[string]string{"valid": "default/here", "foreign": "kube-system/elsewhere", "stale": "default/restored"} {
		s.put("configmaps/default/"+name, ownedBy("owners/"+owner))
	}
	s.remove("configmaps/default/valid")
	if all := s.says(0, "undelete", "has not created it again", "undelete configmaps/valid -n default"); strings.Contains(all, "nothing is missing") {
		t.Error(all)
	}
	s.put("configmaps/default/valid", `"uid": "other"`)
	s.says(0, "undelete", "nothing is missing")
	s.remove("configmaps/default/foreign", "configmaps/default/stale")
	s.wantAccidents("", "[foreign stale] 2")
}

func TestOwnerThatExistsIsNotCalledGone(t *testing.T) {
	s := newStage(t)
	s.putValue("secrets/default/sealed", "k8s:enc:aescbc:v1:key1:owner")
	s.put("configmaps/default/a", strings.Replace(ownedBy("secrets/default/sealed"), `"Owner"`, `"Secret"`, 1))
	s.put("serviceaccounts/default/inner")
	s.put("clusterroles/b", ownedBy("serviceaccounts/default/inner"))
	s.remove("configmaps/default/a", "clusterroles/b")
	s.says(0, "undelete cm/a clusterrole/b -n default"+atOnce)
	s.want(true, "configmaps/default/a", "clusterroles/b")
}

func TestHintsLeadToASnapshotAndToRevert(t *testing.T) {
	s := newStage(t)
	file := filepath.Join(s.home, "snapshot.db")
	s.put("configmaps/default/a", `/"data": {"k": "old"}`)
	s.put("configmaps/default/b")
	s.compact()
	s.run(0, "backup", "-f", file)
	s.put("configmaps/default/a", `/"data": {"k": "new"}`)
	s.put("configmaps/default/b", `/"status": {"k": "new"}`)
	s.compact()
	for _, line := range []string{"undelete cm/gone", "undelete cm/x secret/y", "diff --at 2", "diff cm/a --at 2", "revert cm/a --at 2 --overrule other-cluster"} {
		s.says(1, line, "--from-file FILE")
	}
	s.says(1, "undelete cm/a", "revert configmaps/a -n default --at TIME")
	s.says(1, "undelete cm/a --from-file "+file+atOnce, "revert configmaps/a -n default --at 6 --from-file")
	s.says(0, "undelete cm/b --from-file "+file+atOnce, "nothing to bring back")
	s.says(1, "diff --at 2 --from-file "+file, "the snapshot's end")
	s.says(0, "diff --from-file "+file, "changed", ".data")
}
