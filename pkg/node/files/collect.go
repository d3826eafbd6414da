package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

const (
	// maxConfig is the size up to which a manifest or a config is searched for the files that it names.
	maxConfig = 256 << 10
	// maxLooks limits how many paths are looked at, in the folder and again among the named ones.
	maxLooks = 4 * maxFiles
)

// essential reports whether a path is one of the keys that kubeadm makes only once, or a manifest of the control plane.
func essential(name string) bool {
	return slices.Contains([]string{
		"pki/ca.crt", "pki/ca.key", "pki/sa.pub", "pki/sa.key", "pki/front-proxy-ca.crt", "pki/front-proxy-ca.key",
		"pki/etcd/ca.crt", "pki/etcd/ca.key", "manifests/etcd.yaml", "manifests/kube-apiserver.yaml",
		"manifests/kube-controller-manager.yaml", "manifests/kube-scheduler.yaml",
	}, strings.TrimPrefix(name, Folder+"/"))
}

// Collect reads a node's files. The node's path /p is at root/p, and links are followed below root. What can't be
// read is in LeftOut. It is an error only if [Folder] has no readable file.
func Collect(root, node string, now time.Time) (*Set, error) {
	c := collect(disk(root))
	if !slices.ContainsFunc(c.files, func(f File) bool { return within(f.Path, Folder) }) {
		if o, ok := c.leftOut[Folder]; ok {
			return nil, fmt.Errorf("collect the node's files: %s is %s", Folder, o.Why)
		}
		return nil, fmt.Errorf("collect the node's files: %s has no readable file", Folder)
	}
	return &Set{Node: node, Time: now, Files: c.files, LeftOut: firstOmissions(slices.Collect(maps.Values(c.leftOut)))}, nil
}

// firstOmissions sorts omissions, the irreplaceable first, and limits their number.
func firstOmissions(list []Omission) []Omission {
	slices.SortFunc(list, func(a, b Omission) int {
		switch {
		case a.Irreplaceable == b.Irreplaceable:
			return cmp.Compare(a.Path, b.Path)
		case a.Irreplaceable:
			return -1
		}
		return 1
	})
	return list[:min(len(list), maxOmissions)]
}

// collector takes files by rank. Each file that it takes may name further ones.
type collector struct {
	tree    tree
	queue   []candidate // the next one last
	sorted  bool
	looks   int
	files   []File
	size    int64
	taken   map[string]File
	read    map[string]bool // the resolved paths of the files
	pods    int
	outputs []string
	volumes []string // the pods' host paths
	leftOut map[string]Omission
}

// candidate is a regular file.
type candidate struct {
	wish
	resolved string
	entry    entry
}

// collect also takes those of the extra files that exist.
func collect(t tree, extra ...string) *collector {
	c := &collector{tree: t, taken: map[string]File{}, read: map[string]bool{}, leftOut: map[string]Omission{}}
	c.walk()
	c.looks = 0
	c.add(wish{path: KubeletFlags, rank: named})
	for _, name := range extra {
		c.add(wish{path: name, rank: named, guess: true})
	}
	searched := map[string]bool{}
	for len(c.queue) > 0 {
		next := c.next()
		if file, ok := c.take(next); ok && len(next.mounts) > 0 && !searched[file.Path] {
			searched[file.Path] = true
			c.add(namedIn(file, next.mounts)...)
		}
	}
	if _, known := c.leftOut[Manifests]; c.pods == 0 && !known {
		c.omit(Manifests, Missing, irreplaceable)
	}
	maps.DeleteFunc(c.leftOut, func(name string, _ Omission) bool { return skipped(name, c.outputs) })
	slices.SortFunc(c.files, func(a, b File) int { return cmp.Compare(a.Path, b.Path) })
	return c
}

// walk adds the files of Folder. It goes level by level, so that a huge folder deep down hides nothing above it.
func (c *collector) walk() {
	type folder struct {
		name    string
		parents []string // resolved, to find a link that leads back
	}
	for queue := []folder{{name: Folder}}; len(queue) > 0; queue = queue[1:] {
		name, parents, needed := queue[0].name, queue[0].parents, other
		if within(Manifests, name) || within(Folder+"/pki/etcd", name) {
			needed = irreplaceable
		}
		resolved, _, err := resolve(c.tree, name)
		if err == nil && (skipped(resolved, nil) || slices.ContainsFunc(parents, func(parent string) bool { return within(parent, resolved) })) {
			continue
		}
		var names []string
		if err == nil {
			names, err = c.tree.list(resolved)
		}
		switch {
		case err != nil:
			c.omit(name, reason(err), needed)
			continue
		case len(names) > maxFiles || c.looks+len(names) > maxLooks && needed == other:
			c.omit(name, TooMany, needed)
			continue
		}
		slices.Sort(names)
		for _, child := range names {
			child = path.Join(name, child)
			if c.looks++; skipped(child, nil) {
				continue
			}
			if !printable(child) {
				c.omit(name, Unreadable, other)
			} else if c.look(wish{path: child, rank: rankOf(child)}) {
				queue = append(queue, folder{child, append(slices.Clip(parents), resolved)})
			}
		}
	}
}

func rankOf(name string) rank {
	switch {
	case essential(name), name == Manifests, within(Folder+"/pki/etcd", name):
		return irreplaceable
	case isManifest(name):
		return manifest
	}
	return other
}

func (c *collector) add(wishes ...wish) {
	for _, w := range wishes {
		if c.looks++; (c.looks <= maxLooks || w.rank == irreplaceable) && printable(w.path) && !skipped(w.path, nil) {
			c.look(w)
		}
	}
}

// look queues a regular file, and reports whether the path is a folder.
func (c *collector) look(w wish) (folder bool) {
	resolved, e, err := resolve(c.tree, w.path)
	switch {
	case err == nil && e.mode.IsRegular():
		if w.rank == manifest && e.size > maxConfig {
			w.rank = other
		}
		c.queue, c.sorted = append(c.queue, candidate{w, resolved, e}), false
	case err != nil && !w.guess && (!w.optional || !c.absent(w.path)):
		c.omit(w.path, reason(err), w.rank)
	}
	return err == nil && e.mode.IsDir()
}

// absent reports whether a path's folder can be seen, and has nothing with that name.
func (c *collector) absent(name string) bool {
	folder, _, err := resolve(c.tree, path.Dir(name))
	if err != nil {
		return false
	}
	_, err = c.tree.stat(path.Join(folder, path.Base(name)))
	return errors.Is(err, fs.ErrNotExist)
}

// next removes the most needed candidate from the queue. Within a rank, the smallest is first.
func (c *collector) next() candidate {
	if !c.sorted {
		slices.SortStableFunc(c.queue, func(a, b candidate) int {
			return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(b.entry.size, a.entry.size), cmp.Compare(b.path, a.path))
		})
	}
	last := c.queue[len(c.queue)-1]
	c.queue, c.sorted = c.queue[:len(c.queue)-1], true
	return last
}

// take adds a file unless it is there already, and returns it.
func (c *collector) take(next candidate) (File, bool) {
	if file, ok := c.taken[next.path]; ok || next.rank != irreplaceable && skipped(next.path, c.outputs) {
		return file, ok
	}
	if next.rank == other && skipped(next.resolved, c.outputs) { // through a link
		return File{}, false
	}
	room := Limit - c.size
	if next.entry.size > room {
		return c.omit(next.path, TooLarge, next.rank)
	}
	if len(c.files) == maxFiles {
		return c.omit(next.path, TooMany, next.rank)
	}
	data, err := c.tree.read(next.resolved, room+1)
	if err != nil {
		return c.omit(next.path, reason(err), next.rank)
	}
	if int64(len(data)) > room { // it has grown
		return c.omit(next.path, TooLarge, next.rank)
	}
	file := File{Path: next.path, Mode: next.entry.mode.Perm(), Data: data}
	c.files, c.size, c.taken[file.Path], c.read[next.resolved] = append(c.files, file), c.size+int64(len(data)), file, true
	if isManifest(file.Path) && len(data) <= maxConfig {
		c.addPod(file)
	}
	return file, true
}

func (c *collector) addPod(manifest File) {
	pod, err := discover.ParseStaticPod(string(input.Text(manifest.Data)))
	if err != nil { // the kubelet passes over it too
		return
	}
	wishes, outputs := namedBy(pod)
	c.pods, c.outputs = c.pods+1, append(c.outputs, outputs...)[:min(len(c.outputs)+len(outputs), maxOmissions)]
	for _, v := range pod.Spec.Volumes {
		if v.HostPath != nil {
			c.volumes = append(c.volumes, path.Join("/", v.HostPath.Path))
		}
	}
	c.add(wishes...)
}

// omit notes a file that is left out, and returns take's result for it.
func (c *collector) omit(name string, why Reason, r rank) (File, bool) {
	c.leftOut[name] = Omission{Path: name, Why: why, Irreplaceable: r == irreplaceable || c.leftOut[name].Irreplaceable}
	return File{}, false
}

func reason(err error) Reason {
	if errors.Is(err, fs.ErrNotExist) {
		return Missing
	}
	return Unreadable
}
