package tunnel

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestOnlyANodeThatIsOnRefuses(t *testing.T) {
	for message, want := range map[string]bool{
		"error dialing backend: dial tcp 10.0.0.3:10250: connect: connection refused": true,
		"error dialing backend: dial tcp 10.0.0.3:10250: connect: no route to host":   false,
		`container not found ("etcd")`: true,
	} {
		if err := (target{}).setupError(apierrors.NewInternalError(errors.New(message))); NodeRefused(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
}
