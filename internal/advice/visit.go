package advice

// NameOneCluster is for hosts of --ssh whose members know nothing of each other.
func NameOneCluster() Action {
	return say("name only the nodes of one cluster in --ssh").Unless(Condition{"if these should be one"}, KeepOne())
}
