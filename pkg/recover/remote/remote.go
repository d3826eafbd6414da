// Package remote starts a recovery on all control plane nodes from another machine, and follows it.
//
// It needs only a root [Shell] on each node: by SSH, or through a pod. [Open] copies this program there, and looks at
// what is left. A pure function chooses a [Job] for each node, and [Run] starts them. From then on the nodes don't need
// the caller: they work as if a person had started package recover on each. [Serve] is the nodes' side.
package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// Home is the folder on each node that has this program, and the job with its log.
const Home = nodeprogram.Home

// Program is where each node has this program.
const Program = Home + "/kubectl-etcd"

// ErrProgram means that the program to copy can't run on a node.
var ErrProgram = nodeprogram.ErrBuild

// answerLimit is how long a node may take to answer a short request. It includes the start of a pod.
const answerLimit = 3 * time.Minute

// Shell runs a script as root on one node. stdin may be nil.
type Shell func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error

// Target is a way to access a node.
type Target struct {
	Name  string // for messages
	Host  string // the address that its member must have, if that is known: names repeat in other clusters
	Shell Shell
	// Parallel means that the shell never asks the user anything, so it may be opened together with others.
	Parallel bool
}

// Node is a control plane node that has answered.
type Node struct {
	recover.Look
	// Request is the request of the node's last job, until a caller has shown how it ended.
	Request string `json:"request,omitempty"`
	// Apart means that its etcd has become a cluster of one, with a lower revision than another node. Its data isn't used.
	Apart bool `json:"apart,omitempty"`
	// Examines is false if the node's program is too old for [Obstacles] and [Loss].
	Examines bool `json:"examines,omitempty"`

	shell Shell
	job   *Job // the job to start
}

// Open copies this program to each target that doesn't have it, and looks at the node. program is the file to copy; by
// default the running one. It returns the nodes that have answered, the one with the newest data first, and why the
// others have not.
func Open(ctx context.Context, targets []Target, program string, notice func(string)) (nodes []*Node, failed []error) {
	var (
		mu      sync.Mutex
		opening sync.WaitGroup
	)
	load := sync.OnceValues(func() (*nodeprogram.Program, error) { return nodeprogram.Load(program) })
	for _, t := range targets {
		shell := nodeprogram.Shell(t.Shell)
		look := sync.OnceValues(func() (nodeprogram.Found, error) { return nodeprogram.Look(ctx, shell, Program) })
		if !t.Parallel {
			_, _ = look() // one after the other, because ssh may ask about a host key
		}
		opening.Go(func() {
			found, err := look()
			n := &Node{shell: t.Shell}
			var own *nodeprogram.Program
			if err == nil {
				own, err = load()
			}
			if err == nil {
				err = own.Replace(ctx, shell, found, func() { notice("copying this program to " + t.Name) })
			}
			if err == nil {
				err = n.ask(ctx, request{Op: opLook}, n)
			}
			if err == nil && t.Host != "" && t.Host != n.Host {
				err = fmt.Errorf("this is a node of another cluster: its etcd has the address %s, not %s", n.Host, t.Host)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, fmt.Errorf("%s: %w", t.Name, err))
				return
			}
			nodes = append(nodes, n)
		})
	}
	opening.Wait()
	order(nodes)
	return nodes, failed
}

// ask sends a short request.
func (n *Node) ask(ctx context.Context, r request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	return n.call(ctx, r, nil, answer)
}

// call runs [Serve] on the node, and decodes its answer, unless answer is nil.
func (n *Node) call(ctx context.Context, r request, stdin io.Reader, answer any) error {
	var out bounded
	if err := n.shell(ctx, r.script(), stdin, &out); err != nil {
		return withCodes(err, out.lastLine())
	}
	if answer == nil {
		return nil
	}
	if err := json.Unmarshal(out.lastLine(), answer); err != nil {
		return fmt.Errorf("read the node's answer: %w", err)
	}
	return nil
}

func (r request) script() string {
	text, _ := json.Marshal(r) // it has only plain values
	return "exec " + command.Join([]string{Program, "recover", "serve", string(text)})
}

// bounded keeps the last MiB of what a node has written.
type bounded struct{ text []byte }

func (b *bounded) Write(p []byte) (int, error) {
	b.text = append(b.text, p...)
	b.text = b.text[max(0, len(b.text)-1<<20):]
	return len(p), nil
}

// lastLine skips what a login script may have printed.
func (b *bounded) lastLine() []byte {
	text := bytes.TrimSpace(b.text)
	return text[bytes.LastIndexByte(text, '\n')+1:]
}
