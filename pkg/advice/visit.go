package advice

// NameOneCluster is for hosts of --ssh whose members know nothing of each other.
func NameOneCluster() Action {
	return say("name only the nodes of one cluster in --ssh").Unless(Condition{"if these should be one"}, KeepOne())
}

// ReachFromAPIServer is for a control plane node that can't use an external etcd which works.
func ReachFromAPIServer() Action {
	return say("check the firewall before etcd's client port, and the API server's --etcd-servers and certificate")
}
