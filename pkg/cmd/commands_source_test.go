package cmd

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

// helpText is where a command may appear as plain text, because no cluster is known there.
var helpText = regexp.MustCompile(`(?:Example|Examples|Long|Short|Help|documentHead)$|^title$|VarP?$`)

// A command within a string has no flags, and leads to another cluster, so it must be a
// command.Command.
func TestNoStringHoldsACommand(t *testing.T) {
	t.Parallel()
	s, _, _ := clitest.NewSession(nil)
	ours := regexp.MustCompile(cli.CommandName + " (?:" + strings.Join(namesOf(newRootCommand(s)), "|") + `)\b`)
	for _, file := range goFiles(t) {
		ast.Inspect(parseFile(t, file), func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.ValueSpec:
				return !helpText.MatchString(node.Names[0].Name)
			case *ast.KeyValueExpr:
				return !helpText.MatchString(types.ExprString(node.Key))
			case *ast.CallExpr:
				return !helpText.MatchString(types.ExprString(node.Fun))
			case *ast.BasicLit:
				if ours.MatchString(node.Value) {
					t.Errorf("%s: %s: make it a command.New in a command.Textf", file, node.Value)
				}
			}
			return true
		})
	}
}

// Any text after a command would be copied along with it.
func TestNothingStandsBehindACommand(t *testing.T) {
	t.Parallel()
	packages := map[string][]*ast.File{}
	for _, file := range goFiles(t) {
		packages[filepath.Dir(file)] = append(packages[filepath.Dir(file)], parseFile(t, file))
	}
	count := 0
	for _, files := range packages {
		commands := map[string]bool{} // variables and functions that are commands, or texts that end with one
		for _, file := range slices.Concat(packages[filepath.FromSlash("../cmd/cli")], packages[filepath.FromSlash("../command/hint")], files) {
			ast.Inspect(file, func(node ast.Node) bool {
				switch node := node.(type) {
				case *ast.ValueSpec:
					for i, value := range node.Values {
						commands[node.Names[i].Name] = commands[node.Names[i].Name] || isCommand(value, nil)
					}
				case *ast.FuncDecl:
					results := node.Type.Results
					commands[node.Name.Name] = results != nil && slices.Contains([]string{"command.Command", "rerun.Line"}, types.ExprString(results.List[0].Type))
				}
				return true
			})
		}
		for _, file := range files {
			ast.Inspect(file, func(node ast.Node) bool {
				call, ok := node.(*ast.CallExpr)
				if !ok {
					return true
				}
				for i, argument := range call.Args {
					format, ok := literal(argument)
					if !ok {
						continue
					}
					for n, at := range verb.FindAllStringIndex(strings.ReplaceAll(format, "%%", "  "), -1) {
						if i+1+n >= len(call.Args) || !isCommand(call.Args[i+1+n], commands) {
							continue
						}
						count++
						if rest := format[at[1]:]; rest != "" && !strings.ContainsAny(rest[:1], "\n;)") {
							t.Errorf("%q: %q is copied with the command before it", format, rest)
						}
					}
				}
				return true
			})
		}
	}
	if count < 50 {
		t.Errorf("only %d commands in sentences were found", count)
	}
}

// isCommand: command.New(…), a rerun.Line, or a name of one.
func isCommand(value ast.Expr, names map[string]bool) bool {
	text := types.ExprString(value)
	name, _, _ := strings.Cut(text, "(")
	return name == "command.New" || strings.HasPrefix(name, "rerun.") || names[strings.TrimPrefix(strings.TrimPrefix(name, "cli."), "hint.")]
}

// parsers has a func for each file's name, which parses it only once.
var parsers sync.Map

// parseFile returns a tree that the tests share, so none may change it.
func parseFile(t *testing.T, file string) *ast.File {
	t.Helper()
	parse, _ := parsers.LoadOrStore(file, sync.OnceValues(func() (*ast.File, error) { return parser.ParseFile(token.NewFileSet(), file, nil, 0) }))
	parsed, err := parse.(func() (*ast.File, error))()
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// TestPrintedCommandsRun: each command in the source is accepted by the program as printed, and leads to
// the cluster and the archive that the flags name.
func TestPrintedCommandsRun(t *testing.T) {
	cluster, reach := clitest.StartEtcds(t, etcdtest.Options{})
	withoutShells(t)
	dir := t.TempDir()
	flags := command.Flags{Cluster: append(reach, "--timeout", "3s"), Archive: []string{"--archive", dir + "/archive", "--archive-name", "test"}}
	code, recipient, stderr := upkeep(t.Context(), "keygen -o jsonpath={.recipient} -f "+dir+"/key", nil)
	if code != cli.ExitOK {
		t.Fatal(stderr)
	}
	code, writer, stderr := upkeep(t.Context(), "keygen --signing -o jsonpath={.writer} -f "+dir+"/sign-key", nil)
	if code != cli.ExitOK {
		t.Fatal(stderr)
	}
	for _, line := range []string{
		"backup -f " + dir + "/snapshot.db " + strings.Join(reach, " "),
		"backup --no-encryption " + strings.Join(slices.Concat(reach, flags.Archive), " "),
	} {
		if code, _, stderr := upkeep(t.Context(), line, nil); code != cli.ExitOK {
			t.Fatalf("%s: code %d\n%s", line, code, stderr)
		}
	}
	// Commands that name the archive themselves change it, so the others copy one that none can name.
	pristine := t.TempDir()
	if err := os.CopyFS(pristine, os.DirFS(flags.Archive[1])); err != nil {
		t.Fatal(err)
	}
	member := cluster.Members[0]
	values := map[string][]string{
		// Placeholders for values that only the user knows.
		"NAME": {"node9"}, "ID": {member.ID().String()}, "KEY": {recipient}, "WRITER": {writer}, "FILE": {dir + "/file"}, "DIR": {dir + "/data"},
		"NAMESPACE": {"tenant"}, "TYPE/NAME": {"namespace/tenant"}, "URL": {"https://10.0.0.9:2380"}, "ids": {"H01,H30"}, "id": {"H30"}, "URL,URL": {member.ClientURL}, "https://HOST:2379": {member.ClientURL}, "LOCATION": {dir + "/archive"},
		"archive-key.txt": {dir + "/new-key"}, "second-key.txt": {dir + "/second-key"}, "snapshot.db": {dir + "/new.db"}, "restored": {dir + "/restored"},
		// Values that the program fills in.
		"args[0]": {"namespace/tenant"},

		"view.Argument()": {member.Name}, "m.View.Argument()": {member.Name}, "p.member.View.Argument()": {member.Name}, "down[0]": {member.Name}, "odd": {member.Name}, `limits.seconds("db-growth-sample").String()`: {"1m0s"}, "m.ID().String()": {member.ID().String()}, "m.View.Member.ID.String()": {member.ID().String()}, "p.member.View.Member.ID.String()": {member.ID().String()},
		"added.ID.String()": {member.ID().String()}, "add.Member": {"node9"}, "name": {"node9"}, "peerURLs": {"https://10.0.0.9:2380"}, "path": {dir + "/snapshot.db"}, "use": {dir + "/snapshot.db"},
		`strings.Join(add.PeerURLs, ",")`: {"https://10.0.0.9:2380"}, `strings.Join(view.Member.PeerURLs, ",")`: {"https://10.0.0.9:2380"},
	}
	values["rerun.Number.String()"], values["e.Newest"] = []string{"7"}, values["path"]
	values["folder.Newest"] = values["path"]
	// Several words at once.
	values["deleted"] = slices.Concat([]string{"tail"}, flags.Archive, []string{"--deletes", "-n", "tenant"})
	values["changed"] = slices.Concat([]string{"tail"}, flags.Archive, []string{"--since", "1", "--until", "2"})
	values["reindex"] = slices.Concat([]string{"index", "--repair"}, flags.Archive)
	values["follow"] = []string{"backup", "--follow", "--recipient", recipient, "--sign-key", dir + "/sign-key", "--keep-within", "48h", "--keep-daily", "14"}
	values["direct"] = []string{"status", "--endpoints", member.ClientURL, "--cacert", dir + "/file"}
	values["bringBack"] = []string{"undelete", "configmaps/settings", "-n", "tenant"}
	values["m.Argument()"], values["stray.Argument()"] = []string{member.Name}, []string{member.Name}
	values["hosts"], values[`strings.Join(peers, ",")`] = []string{"root@127.0.0.1"}, []string{"https://10.0.0.3:2380"}
	values["s.Hosts"], values["flag"] = values["hosts"], []string{"enable-v2"}
	values["USER@NODE"] = []string{"root@127.0.0.1"}
	values["--rebuild"] = []string{"--rebuild", "--archive", dir + "/archive"} // an agent's key file has the location
	values["n.Member"], values["member"] = []string{member.Name}, []string{member.Name}
	values["own.String()"] = []string{member.ID().String()}
	values["release.String()"], values["TIME"], values["u.snapshot"] = []string{"1.35"}, []string{"1h"}, values["path"]
	values["previous"] = []string{"1"}
	values["folder"] = []string{"/etc/enc"}
	values["step.ID.String()"], values["raise"] = []string{member.ID().String()}, []string{"tune", "--apply", "--set", "quota-backend-bytes=4GiB", "--dry-run"}
	values["setting"] = []string{"quota-backend-bytes=8GiB"}
	values["o.Flag"], values["reinstall"] = []string{"enable-v2"}, []string{"agent", "install", "--archive-name", "test", "--copy-credentials"}
	values["reads"], values["readsThere"] = []string{"verify", "--etcd", "main"}, slices.Concat([]string{"backups"}, flags.Archive)
	values["readOwn"] = []string{"top", dir + "/snapshot.db"}
	values["export"] = slices.Concat([]string{"export"}, flags.Archive, []string{"--latest", "--bump-revision", "1000000000", "-f", dir + "/raised.db"})
	values["strconv.Itoa(revisionBump)"], values["raised.db"] = []string{"1000000000"}, []string{dir + "/for-talos.db"}
	values["makeDirs"] = []string{"restore", "--from-file", dir + "/snapshot.db", "--out-dir", dir + "/by-hand"}
	values["record"] = []string{"backup", "--through-api", "--follow", "--archive", dir + "/recording", "--recipient", recipient, "--keep-within", "7d"}
	values["keyFile"] = []string{dir + "/key"}
	values["store.RecordingFolder"], values[`strings.Join(writer.Report.Unrecorded, ",")`] = []string{"through-api"}, []string{"secrets"}
	values["strconv.FormatInt(e.First, 10)"] = []string{"2"}
	values["sameWay"] = []string{"recover", "status"}
	values["v.Argument()"], values["MEMBER"] = []string{member.Name}, []string{member.Name}
	values["ARCHIVE-NAME"] = []string{"prod-2"}
	values["inPlace"] = []string{"recover", dir + "/snapshot.db"}
	values[`strings.Join(slices.Compact(hosts), ",")`] = []string{"root@127.0.0.1"}
	values[`strings.Join(v.Member.PeerURLs, ",")`] = []string{"https://10.0.0.3:2380"}
	values["string(l.Rival)"], values["l.Before"] = []string{"20260101T000000Z-00000001"}, []string{dir + "/archive"}
	values["append(args, more...)"] = []string{"agent", "sign-key", dir + "/archive", "--archive-name", "test", "--random"}
	values["rerun.Location.String()"] = []string{dir + "/archive", "--random"}
	seen := map[string]bool{}
	for _, file := range goFiles(t) {
		ast.Inspect(parseFile(t, file), func(node ast.Node) bool {
			call, ok := node.(*ast.CallExpr)
			if !ok || types.ExprString(call.Fun) != "command.New" {
				return true
			}
			var args []string
			for _, argument := range call.Args[1:] {
				text, constant := literal(argument)
				if !constant {
					text = types.ExprString(argument)
				}
				switch value := values[text]; {
				case value != nil && (!constant || len(args) > 0): // a command and a variable may have one name
					args = append(args, value...)
				case constant:
					args = append(args, text)
				default:
					t.Errorf("%s: say in values what %s may be", file, text)
				}
			}
			if len(args) == 0 {
				return true
			}
			printed := command.New(needsOf(call.Args[0]), args...)
			if line := printed.With(flags); !seen[line] {
				seen[line] = true
				t.Run(args[0], func(t *testing.T) {
					t.Parallel()
					own := command.Flags{Cluster: flags.Cluster, Archive: []string{"--archive", t.TempDir(), "--archive-name", "test"}}
					if err := os.CopyFS(own.Archive[1], os.DirFS(pristine)); err != nil {
						t.Fatal(err)
					}
					runPrinted(t, printed, own)
				})
			}
			return true
		})
	}
	if len(seen) < 30 {
		t.Errorf("only %d commands were found", len(seen))
	}
	t.Chdir(t.TempDir()) // the commands run after this function has returned, and some write to their folder
}

// withoutShells lets sh and ssh fail. Even with --dry-run, recover copies the program to its node, which would be this machine.
func withoutShells(t *testing.T) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"sh", "ssh"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho this machine is no node >&2\nexit 1\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func needsOf(e ast.Expr) (needs command.Needs) {
	for name, need := range map[string]command.Needs{"Cluster": command.Cluster, "Archive": command.Archive, "Kubernetes": command.Kubernetes, "FoundArchive": command.FoundArchive} {
		if strings.Contains(types.ExprString(e), "command."+name) {
			needs |= need
		}
	}
	return needs
}

// runPrinted runs a line as it is typed, but changes no cluster, and stops commands that
// would keep running.
func runPrinted(t *testing.T, printed command.Command, flags command.Flags) {
	line := printed.With(flags)
	args := shellWords(line)[2:]
	s, _, errOut := clitest.NewSession(nil)
	root := newRootCommand(s)
	if c, _, err := root.Find(args); err == nil && c.Flags().Lookup("yes") != nil && !c.Flags().Lookup("yes").Hidden && c.Flags().Lookup("dry-run") != nil && c.Name() != "backup" && (c.Name() != "tune" || slices.Contains(args, "--apply")) {
		args = append(args, "--dry-run")
	}
	withRoot := args
	if c, _, _ := root.Find(args); slices.Contains(args, "--on-node") && c.Flags().Lookup("node-root") != nil { // or it finds this machine's etcds
		withRoot = append(slices.Clone(args), "--node-root", t.TempDir())
	}
	if c, _, _ := root.Find(args); c.Hidden {
		t.Errorf("%s\nis an internal command", line)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	// restore also exits with this code after listing a folder's snapshots, but prints no
	// error.
	if code := s.Execute(ctx, root, withRoot); code == cli.ExitUsage && strings.Contains(errOut.String(), "error: ") {
		t.Errorf("%s\n%s", line, errOut)
	}
	checkUsesAllFlags(t, args)
	for _, way := range []string{
		"--endpoints http://127.0.0.1:1 --kubeconfig k --context c", // undelete uses all of these
		"--kubeconfig k --context c --namespace n --relay --relay-image i --helper-image i --program p",
		"--on-node --node-root /mnt --context c",
	} {
		checkUsesAllFlags(t, shellWords(printed.With(command.Flags{Cluster: strings.Fields(way), Archive: flags.Archive, Trim: s.HintFlags.Trim}))[2:])
	}
	reached := slices.DeleteFunc(slices.Clone(s.HintFlags.Cluster), func(flag string) bool { return flag == "--all-members" }) // of the same cluster
	if printed.Needs&command.Cluster != 0 && !slices.Equal(reached, flags.Cluster) {
		t.Errorf("%s\nleads to the cluster of %q", line, s.HintFlags.Cluster)
	}
	if printed.Needs&command.Archive != 0 && !slices.Equal(s.HintFlags.Archive, flags.Archive) {
		t.Errorf("%s\nleads to the archive of %q", line, s.HintFlags.Archive)
	}
}
