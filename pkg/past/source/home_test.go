package source

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestMain(m *testing.M) { needs.OwnHome(m) }
