package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/go-semver/semver"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// targetVersions are the minor versions of etcd that restored data was tested with.
var targetVersions = []string{"3.4", "3.5", "3.6", "3.7"}

// setVersion sets the minor version from the options, or else from the snapshot: its storage
// version (since 3.6) or its cluster version (since 3.5).
func (p *Plan) setVersion(options Options) error {
	p.TargetVersion = options.TargetVersion
	if p.TargetVersion == "" {
		p.TargetVersion = minor(p.Snapshot.Contents.StorageVersion)
	}
	// A new cluster has the lowest version until its leader has heard from all members.
	if p.TargetVersion == "" && p.Snapshot.Version != version.MinClusterVersion {
		p.TargetVersion = minor(p.Snapshot.Version)
	}
	if p.TargetVersion == "" && options.TargetVersion == "" {
		return nil
	}
	if !slices.Contains(targetVersions, p.TargetVersion) {
		return fmt.Errorf("target version %q: use one of %s", p.TargetVersion, strings.Join(targetVersions, ", "))
	}
	return nil
}

// minor returns "3.6" for "3.6.0", and "" for no version.
func minor(version string) string {
	v, err := semver.NewVersion(version)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d.%d", v.Major, v.Minor)
}

// setVersion changes the data so that etcd of the minor version target starts with it. etcd refuses
// data of a newer minor version: 3.6 checks the storage version, which older ones don't know, and
// all check the cluster version. Older data is upgraded by etcd itself. A downgrade that was under
// way in the old cluster is canceled.
func setVersion(tx *bolt.Tx, target string) error {
	if cluster := tx.Bucket(schema.Cluster.Name()); cluster != nil {
		if err := cluster.Delete(schema.ClusterDowngradeKeyName); err != nil {
			return err
		}
		if newer(string(cluster.Get(schema.ClusterClusterVersionKeyName)), target) {
			if err := cluster.Delete(schema.ClusterClusterVersionKeyName); err != nil {
				return err
			}
		}
	}
	meta := tx.Bucket(schema.Meta.Name())
	switch {
	case !newer(string(meta.Get(schema.MetaStorageVersionName)), target):
		return nil
	case target < "3.6":
		return meta.Delete(schema.MetaStorageVersionName)
	}
	return meta.Put(schema.MetaStorageVersionName, []byte(target+".0"))
}

// newer reports whether version ("3.7.0", or empty) has a later minor than target ("3.6").
func newer(version, target string) bool {
	v, err := semver.NewVersion(version)
	if err != nil {
		return false
	}
	return semver.New(target + ".0").LessThan(semver.Version{Major: v.Major, Minor: v.Minor})
}
