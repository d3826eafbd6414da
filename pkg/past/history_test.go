package past_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// The history says who changed what; status-only changes are marked.
func TestHistory(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	const key = "/registry/deployments/shop/web"
	at := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	web := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", CreationTimestamp: metav1.Time{Time: at}}}
	replicas := int32(2)
	web.Spec.Replicas = &replicas
	web.Spec.Template.Spec.Containers = []corev1.Container{{Name: "c", Image: "a:1"}, {Name: "sidecar", Image: "s:1"}}
	write := func(manager, subresource string) {
		at = at.Add(time.Minute)
		web.ManagedFields = append(web.ManagedFields, metav1.ManagedFieldsEntry{Manager: manager, Operation: "Update", Subresource: subresource, Time: &metav1.Time{Time: at}})
		put(t, raw, key, string(registrytest.Stored(t, web)))
	}
	from := put(t, raw, "/registry/other", "x")
	write("kubectl-create", "")
	replicas, web.Spec.Template.Spec.Containers[1].Image = 5, "s:2"
	write("kubectl-edit", "")
	web.Status.Replicas = 5
	write("kube-controller-manager", "status")
	if _, err := raw.Delete(t.Context(), key); err != nil {
		t.Fatal(err)
	}
	put(t, raw, key, "k8s:enc:aescbc:v1:key1:x")
	to := put(t, raw, "/registry/other", "y")
	var lines []string
	for edit, err := range past.History(t.Context(), past.Live{Client: client}, key, from, to) {
		if err != nil {
			t.Fatal(err)
		}
		line := edit.Action + " " + edit.By
		if !edit.At.IsZero() {
			line += edit.At.UTC().Format(" 15:04")
		}
		if edit.StatusOnly {
			line += " status"
		}
		if edit.Encrypted {
			line += " encrypted"
		}
		for _, f := range edit.Fields {
			line += fmt.Sprintf(" %s %v→%v", f.Path, f.Old, f.New)
		}
		lines = append(lines, line)
	}
	want := []string{
		"created kubectl-create 12:00",
		"changed kubectl-edit 12:02 .spec.replicas 2→5 .spec.template.spec.containers[sidecar].image s:1→s:2",
		"changed kube-controller-manager 12:03 status .status.replicas <nil>→5",
		"deleted ",
		"created  encrypted",
	}
	if got := strings.Join(lines, "\n"); got != strings.Join(want, "\n") {
		t.Errorf("got:\n%s\nwant:\n%s", got, strings.Join(want, "\n"))
	}
}

func TestCompareHidesSecrets(t *testing.T) {
	t.Parallel()
	fields := past.Compare(map[string]any{"kind": "Secret", "data": map[string]any{"a": "old", "b": "same"}},
		map[string]any{"kind": "Secret", "data": map[string]any{"a": "new", "b": "same", "c": "added"}})
	if got, want := fmt.Sprint(fields), "[{.data.a (not shown) (not shown)} {.data.c <nil> (not shown)}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	applied := map[string]any{"annotations": map[string]any{corev1.LastAppliedConfigAnnotation: `{"data":{"a":"b2xk"}}`, "mine": "yes"}}
	fields = past.Compare(map[string]any{"kind": "Secret", "metadata": map[string]any{"name": "s"}}, map[string]any{"kind": "Secret", "metadata": applied})
	if got := fmt.Sprint(fields); strings.Contains(got, "b2xk") || !strings.Contains(got, "mine") {
		t.Errorf("of the first kubectl apply it shows %s", got)
	}
}

// Looking up a revision by time never returns one from after that time.
func TestClock(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	s := past.Live{Client: client}
	if _, err := past.FindClock(t.Context(), s, "/registry/"); !errors.Is(err, past.ErrNoClock) {
		t.Errorf("without a Lease: %v", err)
	}
	began := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	left := &coordinationv1.Lease{} // an abandoned Lease, from when a clock was wrong
	left.Spec.RenewTime = &metav1.MicroTime{Time: began.AddDate(1, 0, 0)}
	put(t, raw, "/registry/leases/kube-system/left", string(registrytest.Stored(t, left)))
	revisions := map[int]int64{}
	for second := range 20 {
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: "leader"}}
		lease.Spec.RenewTime = &metav1.MicroTime{Time: began.Add(time.Duration(second) * time.Second)}
		revisions[second] = put(t, raw, "/registry/leases/kube-system/leader", string(registrytest.Stored(t, lease)))
		for range second % 4 {
			put(t, raw, "/registry/x", fmt.Sprint(second)) // perhaps just before the next renewal
		}
	}
	clock, err := past.FindClock(t.Context(), s, "/registry/")
	if err != nil {
		t.Fatal(err)
	}
	for _, second := range []int{1, 7, 10, 19} {
		at := began.Add(time.Duration(second)*time.Second + 500*time.Millisecond)
		revision, err := clock.RevisionAt(t.Context(), at)
		if err != nil || revision != revisions[second] {
			t.Errorf("second %d: revision %d, %v; want %d", second, revision, err, revisions[second])
		}
		if told, err := clock.TimeOf(t.Context(), revision); err != nil || at.Sub(told) != 500*time.Millisecond {
			t.Errorf("revision %d: %v, %v", revision, told, err)
		}
	}
	if _, err := clock.RevisionAt(t.Context(), began.Add(-time.Hour)); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("an hour before: %v", err)
	}
}

// With the API server's keys the history of an encrypted Secret says what changed.
func TestEncryptedHistory(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	const key = "/registry/secrets/shop/password"
	from := put(t, raw, "/registry/other", "x")
	for _, password := range []string{"old", "new"} {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "password"}, Data: map[string][]byte{"password": []byte(password), "user": nil}}
		put(t, raw, key, string(registrytest.Encrypted(t, key, registrytest.Stored(t, secret))))
	}
	to := put(t, raw, key, "k8s:enc:kms:v2:vault:x")
	var got []string
	for edit, err := range past.History(t.Context(), past.Decrypt(past.Live{Client: client}, keys), key, from, to) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprint(edit.Action, edit.Fields, edit.Encrypted))
	}
	want := []string{"created[] false", "changed[{.data.password (not shown) (not shown)}] false", "changed[] true"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Add-ons renew their Leases in kube-system too, from worker nodes. Their clocks don't count.
func TestClockOfAWorker(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	renew := func(name string, at time.Time) {
		lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}}}
		put(t, raw, "/registry/leases/kube-system/"+name, string(registrytest.Stored(t, lease)))
	}
	for _, name := range []string{"kube-scheduler", "apiserver-x", "kube-controller-manager"} {
		now = now.Add(time.Second)
		renew(name, now)
		renew("cert-manager-controller", now.Add(-time.Hour))
		renew("snapshot-controller-leader", now.Add(-time.Hour))
		if clock, err := past.FindClock(t.Context(), past.Live{Client: client}, "/registry/"); err != nil || !clock.Now.Equal(now) {
			t.Errorf("%+v, %v, want the time of %s", clock, err, name)
		}
	}
}

// TestClockThatWasSet: the clock of the node that renews last was an hour behind until a moment ago.
func TestClockThatWasSet(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	renew := func(name string, at time.Time) int64 {
		lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}}}
		return put(t, raw, "/registry/leases/kube-system/"+name, string(registrytest.Stored(t, lease)))
	}
	now, revisions := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC), []int64{}
	for range 20 {
		now = now.Add(10 * time.Second)
		renew("apiserver-other", now)
		revisions = append(revisions, renew("kube-scheduler", now.Add(-time.Hour)))
	}
	// First the clock is still behind, so only the other Lease counts. Then it is corrected.
	for _, want := range []int64{revisions[7] - 1, revisions[7]} {
		clock, err := past.FindClock(t.Context(), past.Live{Client: client}, "/registry/")
		if err != nil {
			t.Fatal(err)
		}
		if got, err := clock.RevisionAt(t.Context(), now.Add(-2*time.Minute)); err != nil || got != want {
			t.Errorf("revision %d, %v, want %d", got, err, want)
		}
		renew("kube-scheduler", now)
	}
}

// TestClockThatJumpedAhead: one node's clock was set an hour ahead 30 seconds ago.
func TestClockThatJumpedAhead(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{"apiserver-other", "kube-scheduler"} {
		client, raw := start(t)
		now, want := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC), int64(0)
		for i := range 20 {
			now = now.Add(10 * time.Second)
			for _, name := range []string{"apiserver-other", "kube-scheduler"} {
				at := now
				if name == wrong && i > 16 {
					at = now.Add(time.Hour)
				}
				lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}}}
				if revision := put(t, raw, "/registry/leases/kube-system/"+name, string(registrytest.Stored(t, lease))); i == 7 && name != wrong {
					want = revision
				}
			}
		}
		clock, err := past.FindClock(t.Context(), past.Live{Client: client}, "/registry/")
		if err != nil {
			t.Fatal(err)
		}
		if got, at, err := clock.RevisionAgo(t.Context(), 2*time.Minute); err != nil || got != want || !at.Equal(now.Add(-2*time.Minute)) {
			t.Errorf("%s: revision %d of %s, %v, want %d", wrong, got, at, err, want)
		}
	}
}

// TestClockThatStopped: the Leases were moved to another etcd, and their old keys are still here.
func TestClockThatStopped(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	then := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: then}}}
	put(t, raw, "/registry/leases/kube-system/kube-scheduler", string(registrytest.Stored(t, lease)))
	if _, err := raw.Compact(t.Context(), put(t, raw, "/registry/later", "")); err != nil {
		t.Fatal(err)
	}
	clock, err := past.FindClock(t.Context(), past.Live{Client: client}, "/registry/")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := clock.RevisionAt(t.Context(), then.AddDate(0, 0, 7)); !errors.Is(err, past.ErrNoClock) {
		t.Errorf("revision %d, %v", got, err)
	}

	// The only clock runs again, but was set back.
	lease.Spec.RenewTime.Time = then.Add(-time.Hour)
	put(t, raw, "/registry/leases/kube-system/kube-scheduler", string(registrytest.Stored(t, lease)))
	if clock, err = past.FindClock(t.Context(), past.Live{Client: client}, "/registry/"); err != nil {
		t.Fatal(err)
	}
	if got, err := clock.RevisionAt(t.Context(), then); !errors.Is(err, past.ErrNoClock) {
		t.Errorf("set back: revision %d, %v", got, err)
	}
}
