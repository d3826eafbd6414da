package restore

import (
	"fmt"
	"regexp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// pin is what a token says about the first of the members that are built by separate plans. etcd lets all with the same token
// form a cluster, whatever their data, and the highest known revision grows between the plans.
type pin struct {
	from, to int64  // the backup's revision, and the new one
	hash     uint32 // of the backup, with its leases and users
}

const pinFormat = "-from-%d-to-%d-%08x"

var pinningToken = regexp.MustCompile(`^kubectl-etcd-\w+-\w+(-from.*)$`)

func pinOf(token string) (first pin, ok bool) {
	match := pinningToken.FindStringSubmatch(token)
	if match == nil {
		return pin{}, false
	}
	_, err := fmt.Sscanf(match[1], pinFormat, &first.from, &first.to, &first.hash)
	return first, err == nil && first.from <= first.to && match[1] == fmt.Sprintf(pinFormat, first.from, first.to, first.hash)
}

// setSharedRevision gives members that are built by separate plans the same revision.
func (p *Plan) setSharedRevision(options Options) error {
	if first, ok := pinOf(options.Token); ok {
		return p.follow(first, options.Bump)
	}
	if pinningToken.MatchString(options.Token) {
		return fmt.Errorf("the token %s is incomplete, so this member would not join the others: copy it again from the first restore", options.Token)
	}
	if err := p.setRevision(options); err != nil || p.Complete() {
		return err
	}
	if options.Token == "" {
		p.Token += fmt.Sprintf(pinFormat, p.Snapshot.Contents.Revision, p.NewRevision, p.Snapshot.Contents.Hash)
	} else if p.Bump > 0 && options.HighestKnown > 0 {
		p.warn(warning.Next, "all members need revision %d, and another run may choose a higher one: "+
			"restore the first member without --initial-cluster-token, and the others with the commands that it prints", p.NewRevision)
	}
	return nil
}

// follow takes the revision of the first member. asked is the raise that the user gave, or negative.
func (p *Plan) follow(first pin, asked int64) error {
	const again = "restore all members again, with --out-dir and without --member and the token"
	contents, bump := p.Snapshot.Contents, first.to-first.from
	if contents.Revision != first.from {
		return fmt.Errorf("the token's first member was restored from revision %d, and this backup is at %d: use the same backup and moment, or %s",
			first.from, contents.Revision, again)
	}
	if contents.Hash != first.hash { // harmless if only the history differs
		p.Warnings = append(p.Warnings, warning.Shortfall(
			"the token's first member was restored from another backup of revision %d, so its keys, leases or users may differ: %s", first.from, again))
	}
	if asked >= 0 && asked != bump {
		p.warn(warning.Chosen, "the token sets revision %d, not --bump-revision; for another one, %s", first.to, again)
	}
	return p.setRevision(Options{Bump: bump})
}
