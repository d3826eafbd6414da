package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/pmezard/go-difflib/difflib"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

const diffExample = `  # What changed in the last two minutes?
  kubectl etcd diff deployment/web -n shop --at 2m

  # Which objects were created, changed or deleted in the last two minutes?
  kubectl etcd diff --at 2m`

const revertLong = `Shows what changed in an object since an earlier time, asks, and changes it back through the API server. Then it
reads the object again. If that is not as it was, or is being deleted, the exit code is 1. Fields that
can't change, such as a Service's address, are left out and named.

The fields get their earlier managers, so that the next helm upgrade has no conflict.
Nothing happens if the object is changed by someone else meanwhile. For deleted objects use undelete.`

const revertExample = `  # Undo the changes of the last two minutes
  kubectl etcd revert configmap/settings -n shop --at 2m`

// revertOptions are the options of "kubectl etcd diff" and "kubectl etcd revert".
type revertOptions struct {
	objectOptions
	change bool // true for revert
	force  bool
	dryRun bool
	yes    bool
}

// NewDiffCommand builds "kubectl etcd diff".
func NewDiffCommand(s *cli.Session) *cobra.Command {
	o := &revertOptions{objectOptions: newObjectOptions(s)}
	c := o.command(&cobra.Command{
		Use: "diff [TYPE/NAME] --at TIME", Short: "Compare an object, or all, with an earlier state", Example: diffExample,
		Long: "Shows what changed in an object since an earlier time. Values of Secrets are not shown.\n\nWithout an object, it lists all that was created, changed or deleted since, in all namespaces or in the one of -n.",
	})
	declareObject(s, c, "at namespace")
	return c
}

// NewRevertCommand builds "kubectl etcd revert".
func NewRevertCommand(s *cli.Session) *cobra.Command {
	o := &revertOptions{objectOptions: newObjectOptions(s), change: true}
	o.writes = true
	c := &cobra.Command{
		Use: "revert TYPE/NAME --at TIME", Short: "Change an object back to its earlier state", Example: revertExample,
		Long: revertLong,
	}
	cli.AddCheck(c.Flags(), &o.force, rerun.OtherCluster, "the etcd or backup may not be your kubeconfig's")
	o.command(c)
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the difference, and change nothing")
	cli.AddYes(c.Flags(), &o.yes)
	declareObject(s, c, "at dry-run namespace overrule=other-cluster")
	return c
}

func (o *revertOptions) command(c *cobra.Command) *cobra.Command {
	if c.Args = cobra.RangeArgs(0, 2); o.change {
		c.Args = cobra.RangeArgs(1, 2)
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		if o.at == "" && o.file == "" {
			return cli.BadMoment(errors.New("--at is missing: say how long ago, such as 1h, or the time, such as 14:03"), "--at")
		}
		if len(args) == 0 {
			if err := o.completeType(""); err != nil {
				return err
			}
			o.moment = cmp.Or(o.moment, source.Latest())
			return o.withTarget(c.Context(), o.runAll)
		}
		if err := o.complete(args); err != nil {
			return err
		}
		o.moment = cmp.Or(o.moment, source.Latest())
		return o.withTarget(c.Context(), o.run)
	}
	c.Flags().StringVar(&o.at, "at", "", "earlier `TIME`: 14:03, 1h (one hour ago), 2026-07-25T14:30:00Z or a revision (with --from-file, default its end)")
	o.addObject(c.Flags(), earlierFile)
	return c
}

func (o *revertOptions) run(ctx context.Context, cluster *connect.Cluster, target undelete.Target) error {
	live, err := o.etcd(ctx, cluster)
	if err != nil {
		return err
	}
	if o.change && !o.force && !o.isEvent() {
		if err := o.checkOwner(ctx, cluster, live, target); err != nil {
			return err
		}
	}
	state, err := o.openEarlier(ctx, cluster, live, target, func(state *source.State) error { return o.compare(ctx, state, target) })
	if err != nil {
		return err
	}
	return state.Close()
}

// checkOwner returns an error unless the etcd is known to be that of the kubeconfig's cluster.
func (o *revertOptions) checkOwner(ctx context.Context, cluster *connect.Cluster, live past.Source, target undelete.Target) error {
	api, err := o.api()
	if err != nil {
		return err
	}
	switch err := askOwner(ctx, api, cluster, live, target); {
	case errors.Is(err, undelete.ErrOtherCluster):
		return refuseOther(err, revertAnyway)
	case errors.Is(err, undelete.ErrMayBeCopy) && ctx.Err() == nil:
		return refuseUncompared(err, revertAnyway)
	case errors.As(err, new(*url.Error)) && ctx.Err() == nil:
		return o.needsAPIServer(err, target)
	default: // --overrule other-cluster would not help
		return err
	}
}

func (o *revertOptions) needsAPIServer(err error, target undelete.Target) error {
	return cli.WithHint(err, "this needs the API server; without it, see the object's changes: %s", o.withSource("history", objectArgs(target.Object)...))
}

const revertAnyway = "to give the object in your kubeconfig's cluster that earlier state anyway"

// compare shows the difference from the earlier state. For revert, it then changes the object
// back.
func (o *revertOptions) compare(ctx context.Context, earlier *source.State, target undelete.Target) error {
	revision := earlier.Revision
	kv, err := past.Get(ctx, earlier, target.Key(), revision)
	if err != nil {
		return err
	}
	if kv == nil {
		return fmt.Errorf("%s did not exist at revision %d: choose a later time with --at", nameOfTarget(target), revision)
	}
	then, err := registry.Decode(kv.Value)
	if err != nil {
		return fmt.Errorf("%s at revision %d: %w", nameOfTarget(target), revision, err)
	}
	api, err := o.api()
	if err != nil {
		return err
	}
	switch err = api.Owns(ctx, earlier, target, revision); {
	case errors.As(err, new(*url.Error)) && ctx.Err() == nil:
		return o.needsAPIServer(err, target)
	case !errors.Is(err, undelete.ErrOtherCluster):
		if err != nil {
			return err
		}
	case !o.change:
		return cli.WithHint(err, "%s", otherKubeconfig)
	case !o.force:
		return refuseOther(err, revertAnyway)
	}
	foreign := err != nil
	now, client, err := api.Now(ctx, then)
	if errors.Is(err, undelete.ErrGone) {
		undo := cli.UndeleteCommand(target.Object, o.sourceFlags()...)
		return cli.WithHint(fmt.Errorf("%s: %w", nameOfTarget(target), err), "bring it back: %s", undo)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", nameOfTarget(target), err)
	}
	result := &objectDifference{Object: target.Object, Revision: revision}
	err = reversion{revertOptions: o, object: target.Object, revision: revision, then: then, client: client, foreign: foreign, result: result}.run(ctx, now)
	if !o.Format.Structured() || err != nil && !result.Changed {
		return err
	}
	return errors.Join(o.Format.Print(o.Out, render.Object{Kind: "ObjectDifference", Name: target.Name, Value: *result}), err)
}

// objectDifference is the result of diff with an object, and of revert.
type objectDifference struct {
	Object   registry.Object `json:"object"`
	Revision int64           `json:"revision"`          // of the earlier state
	Diff     string          `json:"diff"`              // in the unified format; empty if nothing differs
	LeftOut  []string        `json:"leftOut,omitempty"` // the fields that revert can't change back
	Changed  bool            `json:"changed"`           // revert has written the object
}

// diffSide is one of two texts to compare.
type diffSide struct{ name, text string }

// diffSides returns two objects as YAML, the earlier version first and the current one second. With revert,
// it is the other way round. They don't show the values of Secrets, only which keys differ.
func diffSides(now, then *unstructured.Unstructured, revert bool) ([2]diffSide, error) {
	sides := [2]diffSide{{name: "then"}, {name: "now"}}
	earlier, later := past.ConcealPair(then.DeepCopy().Object, now.DeepCopy().Object)
	for i, shown := range []*unstructured.Unstructured{{Object: earlier}, {Object: later}} {
		for _, field := range []string{"managedFields", "resourceVersion", "generation"} {
			unstructured.RemoveNestedField(shown.Object, "metadata", field)
		}
		unstructured.RemoveNestedField(shown.Object, "status")
		dropNulls(shown.Object, scheme.Scheme.Recognizes(shown.GroupVersionKind()))
		encoded, err := yaml.Marshal(shown.Object)
		if err != nil {
			return sides, fmt.Errorf("write YAML: %w", err)
		}
		sides[i].text = string(encoded)
	}
	if revert {
		sides[0], sides[1] = sides[1], sides[0]
	}
	return sides, nil
}

// dropNulls removes null fields that mean the same as no field: each version of Kubernetes prints other ones. In a
// built-in type these are all. A custom resource can give null a meaning, except in the metadata of a template.
func dropNulls(value any, builtIn bool) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if field == nil && (builtIn || name == "creationTimestamp") {
				delete(value, name)
			}
			dropNulls(field, builtIn)
		}
	case []any:
		for _, element := range value {
			dropNulls(element, builtIn)
		}
	}
}

// showDifference prints a unified diff, or runs the program that "kubectl diff" would run.
func showDifference(ctx context.Context, s *cli.Session, sides [2]diffSide) error {
	if program := strings.Fields(s.Getenv("KUBECTL_EXTERNAL_DIFF")); len(program) > 0 {
		if err := externalDiff(ctx, s, program, sides); err != nil {
			return cli.WithHint(fmt.Errorf("run %s: %w", program[0], err), "use the built-in diff instead: unset KUBECTL_EXTERNAL_DIFF")
		}
		return nil
	}
	text, err := unified(sides)
	if err != nil {
		return err
	}
	screen := s.Screen()
	viewDifference(screen, text)
	return screen.Flush()
}

func unified(sides [2]diffSide) (string, error) {
	return difflib.GetUnifiedDiffString(difflib.UnifiedDiff{
		A: difflib.SplitLines(sides[0].text), B: difflib.SplitLines(sides[1].text), FromFile: sides[0].name, ToFile: sides[1].name, Context: 3,
	})
}

// externalDiff runs a program on two folders, as kubectl does.
func externalDiff(ctx context.Context, s *cli.Session, program []string, sides [2]diffSide) (err error) {
	dir, err := os.MkdirTemp("", "kubectl-etcd-diff-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c := exec.CommandContext(ctx, program[0], program[1:]...)
	c.Stdout, c.Stderr = s.Out, s.ErrOut
	for _, side := range sides {
		folder := filepath.Join(dir, side.name)
		if err := errors.Join(os.Mkdir(folder, 0o700), os.WriteFile(filepath.Join(folder, "object.yaml"), []byte(side.text), 0o600)); err != nil {
			return err
		}
		c.Args = append(c.Args, folder)
	}
	if err := c.Run(); c.ProcessState.ExitCode() != 1 { // 1 means that they differ
		return err
	}
	return nil
}

func viewDifference(s *render.Screen, text string) {
	for _, line := range difflib.SplitLines(text) {
		if line = line[:max(0, len(line)-1)]; line == "" {
			continue
		}
		tone := render.Plain
		switch line[0] {
		case '+':
			tone = render.Good
		case '-':
			tone = render.Bad
		case '@':
			tone = render.Dim
		}
		s.Line(render.Cell{Text: line, Tone: tone})
	}
}
