package agent

import (
	"fmt"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func TestCompare(t *testing.T) {
	was := Options{Program: "/var/lib/kubectl-etcd/0123456789abcdef/kubectl-etcd", Folder: "/mnt", Node: "a", Args: strings.Fields("--archive /mnt --keep-all")}
	const schedule = "17 3 * * 0"
	installed := Installed{DaemonSet: DaemonSet(was), Defrag: Defragmentation(Options{Args: []string{"--settle", "1m"}}, schedule)[0].(*batchv1.CronJob)}
	for want, change := range map[string]func(*Request){
		"[]":                            func(r *Request) { r.Options.Node = "" }, // it is chosen later
		"[{node [a] [b]}]":              func(r *Request) { r.Options.Node = "b" },
		"[{keep-all [true] []}]":        func(r *Request) { r.Options.Args = r.Options.Args[:2] },
		"[{env-from [] [keys]}]":        func(r *Request) { r.Options.EnvFrom = "keys" },
		"[{defrag [17 3 * * 0] []}]":    func(r *Request) { r.DefragSchedule = "" },
		"[{defrag settle [1m] [2m]}]":   func(r *Request) { r.DefragArgs[1] = "2m" },
		"[{build [0123456789ab] [fe]}]": func(r *Request) { r.Options.Program = "/var/lib/kubectl-etcd/fe/kubectl-etcd" },
	} {
		r := Request{Options: was, DefragSchedule: schedule, DefragArgs: []string{"--settle", "1m"}}
		change(&r)
		if got := fmt.Sprint(Compare(installed, r)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnUpdateDoesNotRepeatTheWarningAboutVersions(t *testing.T) {
	const usual = "--archive s3://a --keep-daily 14"
	r := Request{Options: Options{Args: strings.Fields(usual)}, Store: Store{
		Warnings: []warning.Warning{warning.Advisory(warning.State, "the token ends soon")},
		Lasting:  []warning.Warning{warning.Advisory(warning.State, "versions")},
	}}
	for args, want := range map[string]int{"": 2, usual: 1, "--archive s3://b --keep-daily 14": 2, "--archive s3://a --keep-all": 2} {
		var installed Installed
		if args != "" {
			installed.DaemonSet = DaemonSet(Options{Args: strings.Fields(args)})
		}
		p := newPlan(r, installed, nil)
		p.Changes = Compare(installed, r)
		if got := p.NewWarnings(); len(got) != want || len(p.Warnings) != 2 {
			t.Errorf("over %q, it shows %q of %q", args, got, p.Warnings)
		}
	}
}
