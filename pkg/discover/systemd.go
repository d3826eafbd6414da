package discover

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// This part of the package reads from a machine's disk how systemd starts its services. It needs no running systemd, so it also
// works on the disk of a dead machine.

// folders are where systemd looks for units. The first that has a name wins (systemd.unit(5), "Load path").
var folders = []string{
	"/etc/systemd/system.control", "/run/systemd/transient", "/etc/systemd/system", "/run/systemd/system",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system",
}

// unitDisk is a machine's disk.
type unitDisk struct {
	Host string                   // the machine's name
	At   func(name string) string // returns where this process finds a path of that machine
}

// Unit is a unit with its drop-ins. Its paths are those of its machine.
type Unit struct {
	Name     string   // such as etcd.service
	File     string   // the unit or drop-in that has its command line
	Argv     []string // with variables and specifiers expanded
	Env      map[string]string
	EnvFiles []string // those that were read
	Dir      string   // its working directory
	Enabled  bool     // it starts with the machine
	Err      error    // why Env is incomplete
}

// Services returns the services whose name or unit file contains one of words, sorted by name. It leaves out those
// that are masked or can't be parsed.
func (d unitDisk) Services(words ...string) (services []Unit) {
	files, enabled := d.units()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text, err := d.read(files[name])
		if err != nil || !slices.ContainsFunc(words, func(word string) bool { return strings.Contains(name+string(text), word) }) {
			continue
		}
		if s := d.service(name, files[name]); len(s.Argv) > 0 {
			s.Enabled = enabled[name]
			services = append(services, s)
		}
	}
	return services
}

// units returns the file of each service, and the names of those that a target wants.
func (d unitDisk) units() (files map[string]string, enabled map[string]bool) {
	files, enabled = map[string]string{}, map[string]bool{}
	for _, folder := range slices.Backward(folders) {
		for _, name := range d.list(folder) {
			switch path.Ext(name) {
			case ".wants", ".requires":
				for _, wanted := range d.list(path.Join(folder, name)) {
					enabled[wanted] = true
				}
			case ".service":
				target, err := os.Readlink(filepath.Join(d.At(folder), name))
				if alias := err == nil && path.Ext(target) == ".service" && path.Base(target) != name; !alias {
					files[name] = path.Join(folder, name)
				}
			}
		}
	}
	for name := range enabled {
		if template := files[templateOf(name)]; template != "" {
			files[name] = cmp.Or(files[name], template)
		}
	}
	maps.DeleteFunc(files, func(name, _ string) bool { return strings.HasSuffix(name, "@.service") })
	return files, enabled
}

// templateOf returns etcd@.service for etcd@main.service, and other names as they are.
func templateOf(name string) string {
	if prefix, _, ok := strings.Cut(name, "@"); ok {
		return prefix + "@" + path.Ext(name)
	}
	return name
}

// dropIns returns the drop-ins of a unit, in the order in which they apply.
func (d unitDisk) dropIns(name string) (files []string) {
	byName := map[string]string{}
	for _, folder := range slices.Backward(folders) {
		for _, dir := range []string{path.Join(folder, templateOf(name)+".d"), path.Join(folder, name+".d")} {
			for _, file := range d.list(dir) {
				if path.Ext(file) == ".conf" {
					byName[file] = path.Join(dir, file)
				}
			}
		}
	}
	for _, file := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[file])
	}
	return files
}

// comment matches a line that systemd skips. The library would keep one that is inside a continued value.
var comment = regexp.MustCompile(`(?m)^[ \t]*[#;].*\n?`)

// service reads a unit and its drop-ins. An empty value clears what was set before.
func (d unitDisk) service(name, unitFile string) Unit {
	s := Unit{Name: name, Env: map[string]string{}, Dir: "/"}
	values := map[string][]string{}
	for _, file := range append([]string{unitFile}, d.dropIns(name)...) {
		text, _ := d.read(file) // a drop-in may be masked too
		options, _ := unit.DeserializeOptions(bytes.NewReader(comment.ReplaceAll(text, nil)))
		for _, o := range options {
			value := d.specifiers(name).Replace(strings.TrimSpace(strings.ReplaceAll(o.Value, "\\\n", " ")))
			switch {
			case o.Section != "Service":
			case value == "":
				values[o.Name] = nil
			default:
				values[o.Name] = append(values[o.Name], value)
				if o.Name == "ExecStart" {
					s.File = file
				}
			}
		}
	}
	for _, assignment := range split(strings.Join(values["Environment"], " ")) {
		variable, value, _ := strings.Cut(assignment, "=")
		s.Env[variable] = value
	}
	for _, file := range values["EnvironmentFile"] {
		d.addFile(&s, file)
	}
	for _, dir := range values["WorkingDirectory"] {
		s.Dir = strings.TrimPrefix(dir, "-")
	}
	for _, line := range values["ExecStart"] {
		s.Argv = expand(split(strings.TrimLeft(line, "-+!")), s.Env)
	}
	return s
}

// addFile adds the variables of an EnvironmentFile. They override those of Environment.
func (d unitDisk) addFile(s *Unit, file string) {
	file, optional := strings.CutPrefix(file, "-")
	text, err := d.read(file)
	switch {
	case err == nil:
		maps.Copy(s.Env, unitVariables(text))
		s.EnvFiles = append(s.EnvFiles, file)
	case !optional || !errors.Is(err, fs.ErrNotExist):
		s.Err = cmp.Or(s.Err, err)
	}
}

// specifiers has those that occur in paths and names (systemd.unit(5), "Specifiers").
func (d unitDisk) specifiers(name string) *strings.Replacer {
	stem := strings.TrimSuffix(name, ".service")
	prefix, instance, _ := strings.Cut(stem, "@")
	short, _, _ := strings.Cut(d.Host, ".")
	return strings.NewReplacer("%%", "%", "%n", name, "%N", stem, "%p", prefix, "%i", instance, "%I", instance,
		"%H", d.Host, "%l", short, "%S", "/var/lib", "%E", "/etc", "%t", "/run")
}

// list returns the names in a folder, or none if it can't be read.
func (d unitDisk) list(folder string) (names []string) {
	entries, _ := os.ReadDir(d.At(folder))
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// read refuses pipes and devices. A masked unit is a link to /dev/null.
func (d unitDisk) read(name string) ([]byte, error) {
	name = d.At(name)
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	return input.ReadText(name)
}
