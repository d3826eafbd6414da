package tunnel

import (
	"errors"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestOnlyANodeThatIsOnRefuses(t *testing.T) {
	for message, want := range map[string]bool{
		"error dialing backend: dial tcp 10.0.0.3:10250: connect: connection refused":                                   true,
		"error dialing backend: dial tcp 10.0.0.3:10250: connect: no route to host":                                     false,
		`error sending request: Post "https://10.0.0.3:10250/exec": dial tcp 10.0.0.3:10250: connect: no route to host`: false,
		`container not found ("etcd")`: true,
	} {
		internal := apierrors.NewInternalError(errors.New(message))
		for _, err := range []*Error{target{}.setupError(internal), target{}.refused(internal.Error(), false)} { // SPDY, and WebSocket
			if NodeRefused(err) != want || PodRefused(err) != strings.HasPrefix(message, "container") {
				t.Errorf("%v: want %t", err, want)
			}
		}
	}
}
