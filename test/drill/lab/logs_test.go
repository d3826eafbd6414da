//go:build linux

package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestJournalctl(t *testing.T) {
	dir, prefix := t.TempDir(), journalPrefix("kubelet", 7)
	early, late := prefix(time.Unix(1700000000, 123456000))+" early\n", prefix(time.Unix(1700000010, 0))+"  late  words\n"
	if err := os.WriteFile(filepath.Join(dir, "kubelet"), []byte(early+late), 0o600); err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`^1700000000\.123456 \S+ kubelet\[7\]: early\n$`).MatchString(early) {
		t.Errorf("%q is not short-unix", early)
	}
	for flags, want := range map[string]string{
		"--unit=kubelet.service --since=@1700000000 --lines=5 --output=short-unix --no-pager": early + late,
		"--unit=kubelet.service --since=@1700000001 --output=short-unix":                      late,
		"--unit=kubelet.service --output=cat":                                                 "early\n late  words\n",
		"-u kubelet -n 1":                                                                     " late  words\n",
		"--unit=etcd.service --output=short-unix":                                             "",
		"--dmesg --since=@1 --output=short-unix":                                              "",
	} {
		args := append([]string{"-c", strings.ReplaceAll(journalctlScript, journal, dir), "journalctl"}, strings.Fields(flags)...)
		if got, err := exec.CommandContext(t.Context(), "sh", args...).CombinedOutput(); err != nil || string(got) != want {
			t.Errorf("%s: got %q and %v, want %q", flags, got, err, want)
		}
	}
}
