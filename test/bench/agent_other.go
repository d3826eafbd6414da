//go:build unix && !linux

package main

import (
	"context"
	"errors"
)

func benchAgent(context.Context, string, string, int) error {
	return errors.New("its cluster needs Linux")
}
