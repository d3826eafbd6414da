package etcd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// maxError is the maximum length of the error in a row, in bytes.
const maxError = 160

// describe explains to the user what is wrong with a member, or returns "".
func describe(r *reading) string {
	switch {
	case errors.As(r.err, &slowCtlError{}):
		return fmt.Sprintf("runs, but no answer came in %s from its pod's etcdctl", r.timeout)
	case r.err != nil:
		return explainShortly(r.err, r.timeout)
	case r.status == nil:
		return "there is no way to reach it"
	case r.proxy:
		return ErrProxy.Error()
	case r.status.Leader == 0:
		return "knows no leader"
	case r.untried():
		return "answers, but its reads could not be checked: " + explainShortly(r.health, r.timeout)
	case r.health != nil:
		return "answers, but a linearizable read failed: " + explainShortly(r.health, r.timeout)
	}
	return ""
}

// explainShortly describes err in a few words, with the cause that the user can do something about.
func explainShortly(err error, timeout time.Duration) string {
	switch cause := deadline.DialCause(err); {
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case cause != "":
		return cause
	case errors.Is(err, context.DeadlineExceeded) && timeout == 0:
		return "no answer in time" + behind(err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Sprintf("no answer in %s", timeout) + behind(err)
	}
	var call *callError
	if errors.As(err, &call) {
		return shorten(call.Error())
	}
	return shorten(err.Error())
}

// behind returns the reason why there was no answer, if it is known, for example ": tunnel to …".
func behind(err error) string {
	var call *callError
	if !errors.As(err, &call) {
		return ""
	}
	text := strings.TrimPrefix(call.Error(), context.DeadlineExceeded.Error())
	return shorten(text)
}

// Shorten describes err in one short line, for a row of a table.
func Shorten(err error) string { return explainShortly(err, 0) }

// shorten returns the first line of text. If that is too long, it is cut between words.
func shorten(text string) string {
	text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
	if len(text) > maxError {
		text = strings.ToValidUTF8(text[:maxError], "")
		if space := strings.LastIndexByte(text, ' '); space > maxError/2 {
			text = text[:space]
		}
		text = strings.TrimRight(text, ",;: ") + " …"
	}
	return text
}

// Count returns "1 member", "3 members" or "2 entries".
func Count[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && strings.TrimRight(stem, "aeou") == stem {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Size formats a number of bytes, for example "1.5 GiB".
func Size[N int | int64 | float64](n N) string {
	value, unit := float64(n), 0
	units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
	for math.Abs(value) >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	return strings.TrimSuffix(strconv.FormatFloat(value, 'f', 1, 64), ".0") + " " + units[unit]
}

// HiddenByKubelet reports whether the member can't be asked for a reason that says nothing about it: its kubelet has no
// API server. [PastKubelet] is the next step.
func (v MemberView) HiddenByKubelet() bool {
	var tunnel interface{ KubeletCutOff() bool }
	return errors.As(v.Err, &tunnel) && tunnel.KubeletCutOff()
}

// PastKubelet is the advice for a member that is [MemberView.Hidden].
func PastKubelet() command.Text {
	return command.Textf("check etcd and the API server on its node; to ask etcd itself, run there as root: %s", command.New(command.Nothing, "status", "--on-node"))
}
