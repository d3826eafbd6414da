package deadline

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
		defer cancel()
		if err := Sleep(ctx, time.Hour); err != nil || time.Since(began) != time.Hour {
			t.Errorf("a whole pause: %v after %s", err, time.Since(began))
		}
		if err := Sleep(ctx, time.Hour); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 90*time.Minute {
			t.Errorf("a pause that the context ends: %v after %s", err, time.Since(began))
		}
		for range 100 {
			if Sleep(ctx, 0) == nil {
				t.Fatal("no error after the context has ended")
			}
		}
	})
}
