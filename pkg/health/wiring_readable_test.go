package health

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func readableCases() []checkCase {
	stores := func(s etcd.ObjectSurvey) func(*Facts) {
		return func(f *Facts) { f.Observation.Objects = Known(s) }
	}
	damaged := stores(etcd.ObjectSurvey{Decoded: 9, Damaged: 1, DamagedKeys: []string{"/registry/pods/shop/web"}})
	unknown := stores(etcd.ObjectSurvey{Decoded: 9, Unknown: 1, UnknownKeys: []string{"/registry/pods/shop/new"}})
	return []checkCase{
		{id: "H60", name: "all", change: resize(3), level: OK, says: "40 objects"},
		{id: "H60", name: "some are encrypted", change: stores(etcd.ObjectSurvey{Decoded: 9, Encrypted: 2}), level: OK, says: "2 objects: encrypted"},
		{id: "H60", name: "all are encrypted", change: stores(etcd.ObjectSurvey{Encrypted: 2}), level: Unmeasured, says: "encrypted"},
		{id: "H60", name: "another program's keys", change: stores(etcd.ObjectSurvey{Damaged: 2}), level: Unmeasured, says: "no object"},
		{id: "H60", name: "damaged", change: damaged, level: Critical, says: "shop/web", fix: "etcdctl del /registry/pods/shop/web"},
		{id: "H60", name: "an unknown format", change: unknown, level: Warning, says: "/registry/pods/shop/new", fix: "delete nothing"},
		{id: "H60", name: "on one member", change: both(damaged, func(f *Facts) { f.Members[1].Hash.Value.Hash++ }), level: Critical, fix: "remove nothing"},
		{id: "H60", name: "a member is down", change: both(damaged, func(f *Facts) { kill(f, 2) }), level: Critical, fix: "remove nothing"},
	}
}
