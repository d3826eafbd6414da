// Package split has the error for members that are not one cluster.
package split

import "fmt"

// TwinsError means that the etcds of two nodes have the same member ID. Each was restored by itself with etcdutl's
// defaults, so they are separate clusters, although they have the same cluster ID.
type TwinsError struct{ First, Second string }

func (e *TwinsError) Error() string {
	return fmt.Sprintf("the members belong to different clusters: %s and %s have the same member ID", e.First, e.Second)
}
