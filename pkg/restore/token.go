package restore

import (
	"fmt"
	"regexp"
	"strconv"
)

// pinningToken matches a token that ends with the backup's revision and the new one.
var pinningToken = regexp.MustCompile(`^kubectl-etcd-\w+-\w+-from-(\d+)-to-(\d+)$`)

// setSharedRevision gives members that are built by separate plans the same revision. etcd lets all with the same token form
// a cluster, whatever their data, and the highest known revision grows between the plans. So the token carries the revisions.
func (p *Plan) setSharedRevision(options Options) error {
	if p.Complete() {
		return p.setRevision(options)
	}
	revision := p.Snapshot.Contents.Revision
	from, to, pinned := pinnedBy(options.Token)
	if pinned && from != revision {
		return fmt.Errorf("the token's first member was restored from revision %d, and this backup is at %d: "+
			"use the same backup and moment, or restore all members again without the token", from, revision)
	}
	if pinned {
		options.Bump, options.HighestKnown = to-from, 0
	}
	if err := p.setRevision(options); err != nil {
		return err
	}
	if options.Token == "" {
		p.Token += fmt.Sprintf("-from-%d-to-%d", revision, p.NewRevision)
	} else if p.Bump > 0 && options.HighestKnown > 0 {
		p.warn("all members need revision %d, and another run may choose a higher one: "+
			"restore the first member without --initial-cluster-token, and the others with the commands that it prints", p.NewRevision)
	}
	return nil
}

func pinnedBy(token string) (from, to int64, ok bool) {
	match := pinningToken.FindStringSubmatch(token)
	if match == nil {
		return 0, 0, false
	}
	from, fromErr := strconv.ParseInt(match[1], 10, 64)
	to, toErr := strconv.ParseInt(match[2], 10, 64)
	return from, to, fromErr == nil && toErr == nil && from <= to
}
