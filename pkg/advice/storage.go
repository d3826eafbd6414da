package advice

// ExamineAPIServer is for an API server that can't use an etcd which works. node is empty if it is not known.
func ExamineAPIServer(node string) Action {
	return bySite(func(s Site) Action {
		const reread = "; it reads etcd's CA only when it starts, so restart it if that has changed"
		switch {
		case s.Access == Kubeconfig && node != "" && s.OnNodes():
			return LookOn(node, "see why")
		case s.Access == Kubeconfig:
			return say("read its log: %s", s.System.APILog())
		case s.System.Rancher():
			return say("read its log, on this node: %s", s.System.Log())
		}
		return say("read the API server's log, on this node: tail -n 50 /var/log/pods/kube-system_kube-apiserver-*/*/*.log" + reread)
	})
}
