package connect

import (
	"bytes"
	"fmt"
)

// maxAnswer bounds the output of a command in a pod. etcdctl's longest, the member list, has a few
// hundred bytes for each member.
const maxAnswer = 1 << 20

// answer keeps the output of a command. More than maxAnswer is an error, because the image's
// "etcdctl" may be any program.
type answer struct{ text bytes.Buffer }

func (a *answer) Write(p []byte) (int, error) {
	if a.text.Len()+len(p) > maxAnswer {
		a.text.Reset()
		return 0, fmt.Errorf("it printed more than %d KiB, which is too much for an answer", maxAnswer>>10)
	}
	return a.text.Write(p)
}
