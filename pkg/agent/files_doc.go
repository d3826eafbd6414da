package agent

// This part of the package is the agents' side of the node files: what their pods mount, when they store the files, and what
// they report of them. Package nodefiles knows which files those are, and how they are stored.
//
// An agent uploads only if the files or the recipients have changed, and checks every 10 minutes that the store can
// still read them. It stores nothing while a manifest of the control plane is moved away, before the archive has a base
// of this etcd, or for a restored copy whose original still writes. If a needed file goes missing, it reports that at
// once, and stores the rest after 10 minutes.
