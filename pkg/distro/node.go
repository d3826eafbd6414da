package distro

// NodeOf is [NodeOfMember] for k3s and RKE2. For the others it returns "".
func (s System) NodeOf(member string) string {
	if !s.Rancher() {
		return ""
	}
	return NodeOfMember(member)
}
