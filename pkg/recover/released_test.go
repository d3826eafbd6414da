package recover

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
)

// These journals have fields that a Journal doesn't export. test/promises reads the older ones.
func TestReleasedJournals(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkReleasedJournals(t, release) })
	}
}

func checkReleasedJournals(t *testing.T, release string) {
	for name, fits := range map[string]func(*Journal) bool{
		"without-a-node": func(j *Journal) bool {
			return j.State.Phase == Done && j.State.Vote == Forward && j.untold && slices.Equal(j.State.Plan.Lost, []string{"node2"}) &&
				len(j.leftOut) == 1 && j.leftOut[0].Name == "node2" && j.leftOut[0].Lost
		},
		"service-under-way": func(j *Journal) bool {
			ofKubespray := j.Node.Kind == node.EtcdService && j.Node.Service.Distro == distro.Kubespray && j.Node.Service.Unit == "etcd.service"
			return j.UnderWay() && j.State.Phase == Stopped && ofKubespray
		},
		"k3s-renamed": func(j *Journal) bool {
			renamed := j.formerName == "node0-aece5e54" && j.Node.Service.Flags[node.Etcd]["name"] == "node0-ad58aef2"
			return j.UnderWay() && j.Node.Kind == node.K3s && renamed
		},
	} {
		t.Run(name, func(t *testing.T) {
			kubernetes := filepath.Join("../../test/promises/testdata", release, "journals", name)
			j, err := ReadJournal(kubernetes)
			if err != nil || j == nil || j.State.Plan == nil || !fits(j) {
				t.Fatalf("got %+v, %v", j, err)
			}
			stored, err := os.ReadFile(filepath.Join(kubernetes, "recover", "journal.json"))
			if err != nil {
				t.Fatal(err)
			}
			promises.DecodeWhole(t, stored, &journalFile{})
		})
	}
}
