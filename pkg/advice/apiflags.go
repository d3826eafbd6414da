package advice

import (
	"cmp"
	"strings"
)

// RewriteSecrets stores each Secret again, with the API servers' current key.
const RewriteSecrets = "kubectl get secrets -A -o json | kubectl replace -f -"

// EditAPIServer makes a change where the API servers' flags are set.
func EditAPIServer(change string) Action {
	return bySite(func(s Site) Action { return say("%s, in %s", change, s.System.APIPlace()) })
}

// WriteOverrides gives an API server a value of --etcd-servers-overrides.
func WriteOverrides(server, value string) Action {
	return bySite(func(s Site) Action {
		return say("on the node of %s, in %s, write: --etcd-servers-overrides=%s", server, s.System.APIPlace(), value)
	})
}

// ExplainOverrides is WriteOverrides if the right value is not known.
func ExplainOverrides() Action {
	return bySite(func(s Site) Action {
		return say("in %s, write it like this, with the address of each member of that etcd, and with commas between resources only: "+
			"--etcd-servers-overrides=/events#https://ADDRESS:2379;https://ADDRESS:2379", s.System.APIPlace())
	})
}

// DropServer takes a URL from an API server's --etcd-servers. instead are those that it needs in its place.
func DropServer(server, url string, instead []string) Action {
	return bySite(func(s Site) Action {
		drop := "remove " + url + " from --etcd-servers of " + server + ", in " + s.System.APIPlace()
		if len(instead) > 0 {
			drop += ", and write " + strings.Join(instead, ",") + " instead"
		}
		return say("%s; nothing to do if it is a proxy of yours", drop)
	})
}

// ReadAPILog shows the log of the API servers.
func ReadAPILog() Action {
	return bySite(func(s Site) Action { return say("look for the cause in the API server's log: %s", s.System.APILog()) })
}

// EncryptSecrets turns on the encryption at rest.
func EncryptSecrets() Action {
	const byFlag = "give every API server the same --encryption-provider-config, " +
		"by the steps in https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/ (keep a copy of the key)"
	return bySite(func(s Site) Action {
		return say("%s; then write each Secret again: %s", cmp.Or(s.System.Encrypt(), byFlag), RewriteSecrets)
	})
}

// ReturnEncryptionKeys is for API servers that have lost --encryption-provider-config.
func ReturnEncryptionKeys() Action {
	return bySite(func(s Site) Action {
		if s.System.Known() {
			return say("give each API server its old keys again: %s", cmp.Or(s.System.Encrypt(), "set that flag in "+s.System.APIPlace()))
		}
		return say("give each API server that flag and its mount again; after kubeadm upgrade, the old manifest is in /etc/kubernetes/tmp")
	})
}
