package check

// This part of the package finds what would keep a node's control plane from working with new data: its addresses, its volume, its
// certificates, its quota, and another CA or version than the data's. It changes nothing.
//
// The data's version is the minor version in its kubeadm-config, or else that of the newest API server among its pods.
// The node's is in the tag of the API server's image; if that has only a digest, the running API server is asked. A
// backup from the middle of an upgrade fits a node that has the same version as it had then, if one of its API servers
// had that of kubeadm-config. During a rotation of the CA, one CA that both bundles have is enough.
