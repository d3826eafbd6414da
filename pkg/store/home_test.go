//go:build !tools && !stores && !azurite

package store

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// TestMain is left out with the tags whose tests install servers: the installers need the settings in the real home.
func TestMain(m *testing.M) { needs.OwnHome(m) }
