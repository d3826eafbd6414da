package cli

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// withPlainCauses returns an error's message with a few words for each failed connection, in place of what the layers
// below have said. Members with the same cause share a line.
func withPlainCauses(err error) string {
	message := err.Error()
	for _, leaf := range leaves(err) {
		if failed, ok := errors.AsType[*net.OpError](leaf); ok && deadline.DialCause(failed) != "" {
			message = strings.ReplaceAll(message, failed.Error(), deadline.DialCause(failed))
		}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		message = strings.ReplaceAll(message, context.DeadlineExceeded.Error(), "no answer in time")
	}
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		message = strings.ReplaceAll(message, etcd.ErrUntrusted.Error()+": "+unknown.Error(), etcd.ErrUntrusted.Error())
	}
	if message == err.Error() {
		return message
	}
	return byCause(strings.ReplaceAll(message, ": read status: ", ": ")) // it is only the first request
}

// leaves returns the errors that err joins, at any depth.
func leaves(err error) (all []error) {
	joined, ok := errors.AsType[interface {
		error
		Unwrap() []error
	}](err)
	if !ok {
		return []error{err}
	}
	for _, inner := range joined.Unwrap() {
		all = append(all, leaves(inner)...)
	}
	return append(all, err) // a failed connection may itself wrap the joined errors
}

// byCause joins the lines of the form "MEMBER: CAUSE" that have the same cause.
func byCause(message string) string {
	var lines, causes []string
	for line := range strings.SplitSeq(message, "\n") {
		name, cause, _ := strings.Cut(line, ": ")
		if cause == "" || strings.Contains(name, " ") {
			lines, causes = append(lines, line), append(causes, "")
			continue
		}
		cause = ": " + strings.NewReplacer("refused by "+name, "refused", "route to "+name, "route to it").Replace(cause)
		if at := slices.Index(causes, cause); at >= 0 {
			lines[at] += ", " + name
			continue
		}
		lines, causes = append(lines, name), append(causes, cause)
	}
	for i := range lines {
		lines[i] += causes[i]
	}
	return strings.Join(lines, "\n")
}
