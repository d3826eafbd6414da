package cmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	pastcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// completionTime limits how long a shell waits for completions.
const completionTime = 3 * time.Second

// completer returns the words that a shell can complete, each with its description after a tab.
type completer func(ctx context.Context, s *cli.Session, c *cobra.Command) []string

// flagWords returns the completers of the flags, by name.
func flagWords() map[string]completer {
	fixed := func(words ...string) completer {
		return func(context.Context, *cli.Session, *cobra.Command) []string { return words }
	}
	return map[string]completer{
		"etcd": etcdWords, "from": memberWords, "member": memberWords,
		"timeline": timelineWords, "to-revision": revisionWords,
		"namespace": pastcmd.CompleteNamespaces, "context": contextWords,
		"color":   fixed("auto", "always", "never"),
		"fail-on": fixed("info", "warning", "critical", "never"),
		"output":  fixed("wide", "json", "yaml", "name", "jsonpath=", "go-template="),
	}
}

// addFlagCompletions adds the flags' completers to c and all commands below it. Other flags complete file names. cobra keeps
// them, and with them all commands, until the process ends.
func addFlagCompletions(s *cli.Session, c *cobra.Command) {
	words := flagWords()
	visit := func(f *pflag.Flag) {
		var err error
		switch complete, known := words[f.Name]; {
		case f.Name == "check" || f.Name == "skip":
			err = c.RegisterFlagCompletionFunc(f.Name, checkWords)
		case known:
			err = c.RegisterFlagCompletionFunc(f.Name, func(c *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
				return completing(s, complete)(c, nil, typed) // a flag may follow the arguments
			})
		}
		if err != nil {
			panic("cmd: internal error: " + err.Error())
		}
	}
	c.Flags().VisitAll(visit) // its own: cobra adds the shared flags only to the command that runs
	if !c.HasParent() {
		c.PersistentFlags().VisitAll(visit)
	}
	for _, child := range c.Commands() {
		addFlagCompletions(s, child)
	}
}

// addCompletions adds the arguments' completers to c and all commands below it.
func addCompletions(s *cli.Session, c *cobra.Command) {
	switch {
	case strings.Contains(c.Use, " [CLUSTER]"):
		c.ValidArgsFunction = completing(s, etcdWords)
	case strings.Contains(c.Use, "TYPE/NAME"):
		c.ValidArgsFunction = completingObjects(s)
	case strings.Contains(c.Use, "MEMBER"):
		c.ValidArgsFunction = completing(s, memberWords)
	case c.Args != nil && c.ValidArgsFunction == nil && !c.HasSubCommands():
		c.ValidArgsFunction = cobra.NoFileCompletions
	}
	for _, child := range c.Commands() {
		addCompletions(s, child)
	}
}

// completing limits the time of a completer and hides its notices, which would appear in the middle of the command
// line.
func completing(s *cli.Session, words completer) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		ctx := cli.ContextOf(c)
		ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, completionTime))
		defer cancel()
		quiet := *s
		quiet.ErrOut, quiet.Bridge = io.Discard, nil
		return plainWords(words(ctx, &quiet, c)), cobra.ShellCompDirectiveNoFileComp
	}
}

// completingObjects completes the IDs of actions, types, and the names of objects.
func completingObjects(s *cli.Session) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		words, directive := completing(s, func(ctx context.Context, s *cli.Session, c *cobra.Command) []string {
			t, ok := targetOf(s, c)
			if !ok {
				return nil
			}
			return pastcmd.CompleteArguments(ctx, *t, c, args, typed)
		})(c, nil, typed)
		if len(words) > 0 && strings.HasSuffix(words[0], "/") { // its name follows
			directive |= cobra.ShellCompDirectiveNoSpace
		}
		return words, directive | cobra.ShellCompDirectiveKeepOrder
	}
}

// contextWords returns the contexts of the kubeconfig.
func contextWords(_ context.Context, s *cli.Session, _ *cobra.Command) []string {
	config, _ := s.Kube.ToRawKubeConfigLoader().RawConfig() // one that can't be read has none
	return slices.Sorted(maps.Keys(config.Contexts))
}

// plainWords leaves out anything that is not a single plain word, because a shell may insert the
// words unquoted.
func plainWords(words []string) (plain []string) {
	for _, word := range words {
		word, about, described := strings.Cut(word, "\t")
		if command.Quote(word) != word || strings.HasPrefix(word, "-") {
			continue
		}
		if described {
			word += "\t" + strings.ReplaceAll(render.Clean(about), "\n", " ")
		}
		plain = append(plain, word)
	}
	return plain
}

// targetOf returns the target of a command's flags. It reports false if a flag would start a pod, because
// completing a word must not create anything.
func targetOf(s *cli.Session, c *cobra.Command) (t *cli.Target, ok bool) {
	made := cli.NewTarget(s)
	flags := pflag.NewFlagSet("target", pflag.ContinueOnError)
	made.AddFlags(flags)
	ok = true
	c.Flags().Visit(func(f *pflag.Flag) {
		if _, about := f.Annotations[cli.TargetGroup]; about {
			value := strings.Trim(f.Value.String(), "[]") // of a list
			ok = ok && flags.Set(f.Name, value) == nil && !strings.HasPrefix(f.Name, "relay") && !strings.HasPrefix(f.Name, "helper")
		}
	})
	return &made, ok && made.Complete(nil) == nil
}

// etcdWords returns the names of the etcd clusters.
func etcdWords(ctx context.Context, s *cli.Session, c *cobra.Command) (words []string) {
	t, ok := targetOf(s, c)
	if !ok || len(t.URLs) > 0 || t.OnNode {
		return nil
	}
	t.Name = ""
	k, err := t.Find(ctx)
	if err != nil {
		return nil
	}
	for _, cluster := range k.Clusters {
		words = append(words, fmt.Sprintf("%s\t%s, %s", cluster.Name, cluster.Distro, etcd.Count(len(cluster.Pods), "pod")))
	}
	return words
}

// memberWords returns the members of the cluster that the flags name.
func memberWords(ctx context.Context, s *cli.Session, c *cobra.Command) (words []string) {
	t, ok := targetOf(s, c)
	if !ok {
		return nil
	}
	r, err := t.ConnectToRead(ctx, "")
	if err != nil {
		return nil
	}
	_, members, err := etcd.AnyMembers(ctx, r.Sources(), deadline.Scale(ctx, completionTime))
	if closing := r.Close(); err != nil || closing != nil {
		return nil
	}
	for _, m := range members {
		kind := "voter"
		if m.Learner {
			kind = "learner"
		}
		name := m.Name
		if name == "" {
			name, kind = m.ID.String(), kind+", never started"
		}
		words = append(words, fmt.Sprintf("%s\t%s at %s", name, kind, strings.Join(m.PeerURLs, ",")))
	}
	return words
}

// timelineWords returns the timelines of an archive.
func timelineWords(ctx context.Context, s *cli.Session, c *cobra.Command) (words []string) {
	eachTimeline(ctx, s, c, func(_ *store.Archive, t store.Timeline) {
		words = append(words, fmt.Sprintf("%s\topened %s: %s", t.ID, t.Opened.UTC().Format(time.RFC3339), t.Reason))
	})
	return words
}

// revisionWords returns the first and last revisions of each range that can be restored.
func revisionWords(ctx context.Context, s *cli.Session, c *cobra.Command) (words []string) {
	eachTimeline(ctx, s, c, func(a *store.Archive, t store.Timeline) {
		contents, err := a.Contents(ctx, t)
		if err != nil {
			return
		}
		for _, span := range contents.Spans() {
			words = append(words, fmt.Sprintf("%d\tthe first of %s", span.First, t.ID),
				fmt.Sprintf("%d\tthe last, of %s", span.Last, span.To.UTC().Format(time.RFC3339)))
		}
	})
	return words
}

func eachTimeline(ctx context.Context, s *cli.Session, c *cobra.Command, do func(*store.Archive, store.Timeline)) {
	value := func(name string) string {
		if f := c.Flags().Lookup(name); f != nil {
			return f.Value.String()
		}
		return ""
	}
	a, err := s.OpenListing(ctx, cli.ArchiveFlags{Location: value("archive"), ArchiveName: value("archive-name")}, value("etcd"))
	if err != nil {
		return
	}
	defer a.Close() //nolint:errcheck // only read
	timelines, _ := a.Timelines(ctx)
	for _, t := range timelines {
		do(a.Archive, t)
	}
}

// checkWords completes the last ID in a list of checks.
func checkWords(_ *cobra.Command, _ []string, typed string) (words []string, _ cobra.ShellCompDirective) {
	before := typed[:strings.LastIndexByte(typed, ',')+1]
	for _, check := range health.Checks() {
		words = append(words, before+check.ID+"\t"+check.Title)
	}
	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}
