package files

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// TarForPods returns the arguments of a tar that saves the files of a node with these static pods, for [ReadTar].
func TarForPods(file string, pods []corev1.Pod) []string {
	outside := []string{KubeletFlags}
	for _, need := range Outside(pods) {
		outside = append(outside, need.Path)
	}
	return tarArguments(file, outside, nil)
}

// TarForSet is TarForPods for a node whose files could be read, and so is exact.
func TarForSet(file string, s *Set) []string {
	var outside, without []string
	for _, f := range s.Files {
		if !within(f.Path, Folder) {
			outside = append(outside, f.Path)
		}
	}
	for _, o := range s.LeftOut {
		switch {
		case o.Why == Unreadable && !within(o.Path, Folder): // root can read it
			outside = append(outside, o.Path)
		case o.Why != Unreadable && !o.Irreplaceable && within(o.Path, Folder):
			without = append(without, o.Path)
		}
	}
	return tarArguments(file, outside, without)
}

func tarArguments(file string, outside, without []string) []string {
	arguments := []string{"-czhf", file, "--exclude=*.log"} // -h follows links
	for _, name := range slices.Concat([]string{Folder + "/tmp", Folder + "/recover"}, without) {
		arguments = append(arguments, "--exclude="+strings.TrimPrefix(name, "/"))
	}
	arguments = append(arguments, "-C", "/")
	for _, name := range slices.Concat([]string{Folder}, outside) {
		arguments = append(arguments, strings.TrimPrefix(name, "/"))
	}
	return arguments
}
