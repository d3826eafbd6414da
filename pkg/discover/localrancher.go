package discover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// rancherNode is k3s or RKE2 on a machine. They share their code for flags and for etcd.
type rancherNode struct {
	launch
	id     distro.ID
	file   string              // config.yaml
	all    map[string][]string // its own flags, not etcd's
	values Settings            // the last value of each
	home   string              // --data-dir
}

// rancherVariables are the flags that we need and that a variable can set, by the end of its name (k3s pkg/cli/cmds).
var rancherVariables = map[string]string{
	"DATA_DIR": "data-dir", "URL": "server", "NODE_NAME": "node-name", "CLUSTER_INIT": "cluster-init", "KUBECONFIG_OUTPUT": "write-kubeconfig",
	"DATASTORE_ENDPOINT": "datastore-endpoint", "DATASTORE_CAFILE": "datastore-cafile",
	"DATASTORE_CERTFILE": "datastore-certfile", "DATASTORE_KEYFILE": "datastore-keyfile", "TOKEN": "token", "TOKEN_FILE": "token-file", "CLUSTER_RESET": "cluster-reset",
}

// readRancher reads the flags. The command line overrides the files, a later file an earlier one, and the files the
// environment (k3s pkg/configfilearg).
func (m *machine) readRancher(id distro.ID, l launch) rancherNode {
	prefix, flags := strings.ToUpper(string(id))+"_", l.flags()
	r := rancherNode{launch: l, id: id, all: map[string][]string{}, values: Settings{}}
	r.file = cmp.Or(l.unit.Env[prefix+"CONFIG_FILE"], flags["config"], flags["c"], "/etc/rancher/"+string(id)+"/config.yaml")
	for _, name := range append([]string{r.file}, m.glob(r.file+".d/*")...) {
		if ext := strings.ToLower(path.Ext(name)); name == r.file || ext == ".yaml" || ext == ".yml" {
			text, _ := m.read(name) // it need not exist
			r.addFile(text)
		}
	}
	for _, f := range parseFlags(l.unit.Argv) {
		name := cmp.Or(map[string]string{"d": "data-dir", "s": "server", "o": "write-kubeconfig", "t": "token"}[f.name], f.name)
		r.all[name] = append(r.all[name], f.value)
	}
	for variable, name := range rancherVariables {
		if value := l.unit.Env[prefix+variable]; value != "" && len(r.all[name]) == 0 {
			r.all[name] = []string{value}
		}
	}
	for name, list := range r.all {
		r.values[name] = Setting{Value: list[len(list)-1]}
	}
	r.home = path.Join("/", cmp.Or(r.values["data-dir"].Value, "/var/lib/rancher/"+string(id)))
	// A server hides its command line, but works in its data directory (k3s pkg/server, setupDataDirAndChdir).
	if path.Base(l.dir) == "server" && !m.sameFile(l.dir, r.home+"/server") {
		r.home = path.Dir(l.dir)
	}
	return r
}

// addFile adds the flags in a config file. A name that ends in "+" keeps the values of earlier files.
func (r rancherNode) addFile(text []byte) {
	values, _ := decodeConfigFile(text) // the server's log names a file that is damaged
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name, keeps := strings.CutSuffix(key, "+")
		if !keeps {
			delete(r.all, name)
		}
		list, isList := values[key].([]any)
		if !isList && values[key] != nil {
			list = []any{values[key]}
		}
		for _, value := range list {
			r.all[name] = append(r.all[name], fmt.Sprint(value))
		}
	}
}

// rke2Manifests returns RKE2's directory of static pods.
func (m *machine) rke2Manifests() string {
	launches := m.launches(string(distro.RKE2), "server")
	return m.readRancher(distro.RKE2, launches[0]).home + rke2ManifestsPath
}

func (m *machine) rancherInstalls(id distro.ID) (all []install) {
	for _, l := range m.launches(string(id), "server", "agent") {
		r := m.readRancher(id, l)
		_, err := os.Stat(m.at(path.Join(r.home, l.role, "etc")))
		var i install
		switch {
		case errors.Is(l.unit.Err, fs.ErrPermission) && l.role == "server":
			i.err = l.unit.Err
		case errors.Is(err, fs.ErrPermission) && l.role == "server":
			i.err = fmt.Errorf("read %w", bareOp(err))
		case l.use < enabled && !m.exists(path.Join(r.home, l.role)): // RKE2 installs the units of both roles
			continue
		case l.role == "agent":
			i.err = workerError("this is an agent node of "+r.system().Name()+", which has no etcd", "server node")
		default:
			i = m.rancherServer(r)
		}
		i.Distro, i.use = string(id), l.use
		all = append(all, i)
	}
	return all
}

func (r rancherNode) system() distro.System {
	return distro.System{ID: r.id, Unit: r.unit.Name}
}

// workerError returns the error for a node that only runs pods.
func workerError(reason, instead string) error {
	return &NotFoundError{Reason: reason, Instead: command.Textf("log in to a %s, and run there as root: %s", instead, thereOnNode)}
}

// rancherServer decides where a server stores its data, as k3s does (pkg/cluster/managed.go, assignManagedDriver). Its
// certificates for etcd and the file "name" show nothing, because it makes them for every datastore.
func (m *machine) rancherServer(r rancherNode) install {
	dir, sqlite, tls := r.home+"/server/db/etcd", r.home+"/server/db/state.db", r.home+"/server/tls/etcd/"
	client := clientFiles{tls + "server-ca.crt", tls + "client.crt", tls + "client.key"}
	joins := r.values.isTrue("cluster-init") || r.values["server"].Value != ""
	servers := m.rancherServers(r)
	var i install
	switch hasLog := m.exists(dir + "/member/wal"); {
	case r.values.isTrue("disable-etcd") && len(servers) > 0, !hasLog && !m.exists(dir+"/config") && m.exists(r.balancer()):
		i.LocalCluster = LocalCluster{Cluster: clusterOf(r.id), Remote: true, Certificates: m.usable([]clientFiles{client})}
	case hasLog:
		i = m.rancherMember(r, dir, client)
	case r.values["datastore-endpoint"].Value != "":
		return m.datastore(r)
	case m.exists(sqlite):
		return install{err: r.onSQLite(m.at(path.Dir(sqlite))), sql: true, written: m.changed(path.Dir(sqlite))}
	case m.exists(dir + "/config"), joins, r.id == distro.RKE2, r.use != running && m.exists(dir):
		i = m.rancherMember(r, dir, client)
	default:
		return install{err: &NotFoundError{
			Reason:  "k3s has no etcd on this node, because " + m.at(dir+"/member") + " does not exist: it has not started yet, or it uses --datastore-endpoint",
			Instead: command.Textf("back up an SQL database with its own tools; connect to an external etcd directly: %s", directly("URL", clientFiles{"FILE", "FILE", "FILE"})),
		}}
	}
	i.Servers, i.Unit, i.SettingsFile, i.Home, i.Flags = servers, r.unit.Name, m.at(r.file), m.at(r.home), r.all
	i.Kubeconfig = m.existing(cmp.Or(r.values["write-kubeconfig"].Value, fmt.Sprintf("/etc/rancher/%s/%s.yaml", r.id, r.id)))
	return i
}

// rancherMember reads the config file that the server writes for etcd at each start (k3s pkg/etcd/etcd.go, cluster).
func (m *machine) rancherMember(r rancherNode, dir string, client clientFiles) install {
	file := dir + "/config"
	settings := Settings{"config-file": {file, FromFile}}
	read, err := m.readConfigFile(file)
	maps.Copy(settings, read)
	text, _ := m.read(dir + "/name") // it is gone if the data is
	name, loopback := cmp.Or(strings.TrimSpace(string(text)), settings["name"].Value), "127.0.0.1"
	if first, _, _ := strings.Cut(strings.Join(r.all["node-ip"], ","), ","); strings.Contains(first, ":") {
		loopback = "[::1]"
	}
	i := m.install(outsidePods{
		id: r.id, node: cmp.Or(r.system().NodeOf(name), r.values["node-name"].Value, m.node), settings: settings, clients: []clientFiles{client},
		assumed: assume("data-dir", dir, "listen-client-urls", "https://"+loopback+":2379", "listen-peer-urls", "https://"+loopback+":2380"),
	})
	if i.MemberName = name; err != nil && !errors.Is(err, fs.ErrNotExist) {
		i.notes = []string{err.Error()}
	}
	return i
}

// balancer is where a server with --disable-etcd keeps the members' addresses (k3s pkg/etcd/etcdproxy.go).
func (r rancherNode) balancer() string {
	return fmt.Sprintf("%s/server/etc/%s-etcd-server-load-balancer.json", r.home, r.id)
}

// rancherServers returns where other members may be: those that the server last used, or else the server that it joined.
func (m *machine) rancherServers(r rancherNode) (urls []string) {
	var state struct{ ServerAddresses []string }
	if text, err := m.read(r.balancer()); err != nil || json.Unmarshal(text, &state) != nil || len(state.ServerAddresses) == 0 {
		for _, a := range r.values.addresses("server") {
			state.ServerAddresses = append(state.ServerAddresses, a.hostPort())
		}
	}
	for _, hostPort := range state.ServerAddresses {
		urls = append(urls, clientURLAt(hostPort)...)
	}
	slices.Sort(urls)
	return urls
}

func (r rancherNode) onSQLite(dir string) error {
	instead := command.Textf("to back it up, copy %s and the file token beside that folder", dir)
	if r.id == distro.K3s {
		instead = command.Textf("%s; to move to etcd, add \"cluster-init: true\" to %s, and run: %s", instead, r.file, r.system().Restart())
	}
	return &NotFoundError{Reason: r.system().Name() + " on this node stores its data in SQLite, not in etcd", Instead: instead}
}

// datastore explains a --datastore-endpoint. That of an SQL database has a password, so only its scheme is shown.
func (m *machine) datastore(r rancherNode) install {
	endpoint, name := r.values["datastore-endpoint"].Value, r.system().Name()
	switch scheme, _, _ := strings.Cut(endpoint, "://"); {
	case scheme == "sqlite":
		return install{sql: true, err: r.onSQLite("its database file")}
	case scheme != "http" && scheme != "https" && scheme != endpoint:
		return install{sql: true, err: &NotFoundError{
			Reason:  name + " on this node stores its data in another database (" + scheme + "), not in etcd",
			Instead: command.Textf("back up that database with its own tools, such as pg_dump or mysqldump, and keep %s", m.at(r.home+"/server/token")),
		}}
	}
	return install{err: m.externalEtcd(name, endpoint, clientFiles{r.values["datastore-cafile"].Value, r.values["datastore-certfile"].Value, r.values["datastore-keyfile"].Value})}
}

// externalEtcd returns the error for a distribution that was given the URLs of an etcd.
func (d disk) externalEtcd(name, urls string, files clientFiles) error {
	if strings.Contains(urls, "@") { // it has a password
		urls = "URL"
	}
	return &NotFoundError{
		Reason:  name + " on this node uses an external etcd, and runs none itself",
		Instead: command.Textf("connect to it directly: %s", directly(urls, d.files(files))),
	}
}
