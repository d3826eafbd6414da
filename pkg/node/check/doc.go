// Package check reads the machine that it runs on, and finds what is wrong there. It changes nothing.
//
// A [Node] says where the machine keeps its member's files, and how it runs the control plane. recover and tune --apply get
// it from [ReadNode], and member replace from [ReadMember]. An [Obstacle] is something with which the node would not work
// after such a command: its addresses, its volume, its certificates, its quota, or another CA or version than the data's.
//
// A [State] is what the machine shows at one moment, for status and health: etcd's log, process and data, the disk, the
// addresses and the certificates. Recordings store it. [Read] collects it, and [State.Faults] names the causes, without I/O.
//
// Both read certificates through keyring.go, and judge them through keyring_flaws.go.
//
// # Versions
//
// The data's version is the minor version in its kubeadm-config, or else that of the newest API server among its pods.
// The node's is in the tag of the API server's image; if that has only a digest, the running API server is asked. A
// backup from the middle of an upgrade fits a node that has the same version as it had then, if one of its API servers
// had that of kubeadm-config. During a rotation of the CA, one CA that both bundles have is enough.
package check
