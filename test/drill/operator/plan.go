package operator

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/shell"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

// task is one thing to do: a deed, a script, or a command of the program.
type task struct {
	deed   *Deed
	script string
	args   []string
	nodes  []string // where a script or command runs; "" is the laptop
}

var (
	// reckless is advice that overrules a check.
	reckless     = regexp.MustCompile(`\banyway\b|only if you (know|are sure)`)
	needsLoss    = regexp.MustCompile(`\bif\b[^:;]*\b(gone|lost for good|dead for good|switched off)\b`)
	needsAllLost = regexp.MustCompile(`\bif all\b[^:;]*\bgone\b`)
	ourProgram   = regexp.MustCompile(`^kubectl[ -]etcd `)
	savesFile    = regexp.MustCompile(`^kubectl[ -]etcd backup .*\bFILE\b`)
	// readOnly are commands that show something which only a person could interpret.
	readOnly = regexp.MustCompile(`^(df|du|ls|cat|tail|grep|ss|nc|ssh|ps|pgrep|openssl|pidstat|vmstat|ping|timedatectl|journalctl|crictl|kubectl|` +
		`kubeadm (token|join|upgrade|certs check)|systemctl status)\b`)
)

// plan turns an option into tasks. It returns none if the operator can't or won't do it.
func (o *Operator) plan(opt option, here string) (tasks []task) {
	gone := o.machines(func(m Machine) bool { return m.Gone || m.Bare })
	left := o.machines(func(m Machine) bool { return !m.Gone && !m.Bare })
	if text := opt.String(); reckless.MatchString(text) || needsLoss.MatchString(text) && len(gone) == 0 ||
		needsAllLost.MatchString(text) && len(left) > 0 || onAny.MatchString(text) && len(left) == 0 {
		return nil
	}
	last := []string{cmp.Or(here, o.Home)} // the place that was named last
	saved := false
	for _, c := range opt {
		if saved = saved || savesFile.MatchString(c.command); saved { // the file that this advice makes, not an older backup
			c.command = strings.ReplaceAll(c.command, " FILE", " "+o.Scratch+".db")
		}
		nodes := o.place(c, here)
		if len(nodes) > 0 {
			last = nodes
		}
		said, _ := deedIn(c.words)
		switch tool, isTool := o.toolDeed(c.command); {
		case isTool:
			tasks = append(tasks, task{deed: &tool})
		case said.Action == Start && strings.HasPrefix(c.command, "systemctl ") && !o.reaches(task{nodes: last}): // it must be switched on first
			tasks = append(tasks, task{deed: &Deed{Action: Start, Nodes: last}})
		case ourProgram.MatchString(c.command):
			if len(nodes) == 0 && strings.Contains(c.command, "--on-node") {
				nodes = last
			}
			t, ok := o.commandTask(c.command, nodes, here)
			if !ok {
				return nil
			}
			tasks = append(tasks, t)
		case c.command != "" && !readOnly.MatchString(c.command):
			tasks = append(tasks, task{script: o.fillAll(c.command), nodes: last})
		case o.Mends != nil && o.Mends(c.words+": "+c.command):
			tasks = append(tasks, task{deed: &Deed{Action: Mend, Words: c.words + ": " + c.command, Nodes: o.meant(c, here)}})
		default:
			deed, ok := deedIn(c.command)
			if !ok {
				deed, ok = deedIn(o.fillAll(c.words))
			}
			if deed.Nodes = o.named(c.words); ok {
				tasks = append(tasks, task{deed: &deed})
			}
		}
	}
	if slices.ContainsFunc(tasks, func(t task) bool { return !o.reaches(t) }) {
		return nil
	}
	return tasks
}

// meant returns the machines at which a clause makes a person look, or none if it is about all.
func (o *Operator) meant(c clause, here string) []string {
	if strings.Contains(c.words, "between the nodes") {
		return nil
	}
	return append(o.named(c.words), o.place(c, here)...)
}

// Call is a command of the program, on a node or the laptop.
type Call struct {
	Node string
	Args []string
}

// Offers returns the commands that change something, and with which a way out in an output begins. It leaves out those that
// wait for their like on other nodes, and those with a placeholder, where a refusal may be about the operator's own input.
// Nor is a way on offer whose condition a look at other nodes has yet to settle.
func (o *Operator) Offers(c judge.Command, here string) (calls []Call) {
	looks := false
	for _, opt := range options(c.Output) {
		if placeholder.MatchString(opt[0].command) || looks && strings.HasPrefix(opt[0].words, "if ") {
			continue
		}
		looks = looks || strings.HasPrefix(opt[0].command, "kubectl etcd status ")
		if tasks := o.plan(opt[:1], here); len(tasks) > 0 && (judge.Command{Args: tasks[0].args}).Changes() && !together(tasks[0]) {
			calls = append(calls, Call{tasks[0].nodes[0], tasks[0].args})
		}
	}
	return calls
}

// toolDeed returns the deed for a command that needs the operator's own kubeconfig or inventory.
func (o *Operator) toolDeed(line string) (Deed, bool) {
	at := slices.IndexFunc(tools, func(p phrase) bool { return p.words.MatchString(line) })
	if at < 0 {
		return Deed{}, false
	}
	return Deed{Action: tools[at].action, Nodes: o.named(o.fillAll(line))}, true
}

// stepTasks returns what a numbered step asks for. If its machine is gone and the steps offer no other way, a new one takes its place.
func (o *Operator) stepTasks(s step, here string, onlyWay bool) (tasks []task) {
	nodes := o.place(clause{words: "on " + s.where}, here)
	if onlyWay && len(nodes) == 1 && slices.Contains(o.machines(func(m Machine) bool { return m.Gone }), nodes[0]) {
		if said, _ := deedIn(s.title); said.Action == Start || strings.Contains(s.title, " join") {
			return []task{{deed: &Deed{Action: Join, Nodes: nodes}}}
		}
		return nil
	}
	for _, line := range s.commands {
		t := task{script: line, nodes: nodes}
		if tool, ok := o.toolDeed(line); ok {
			t = task{deed: &tool}
		} else if ourProgram.MatchString(line) {
			t, _ = o.commandTask(line, nodes, here) // the program refuses a placeholder
		}
		tasks = append(tasks, t)
	}
	return tasks
}

// reaches reports whether the operator has the access that a task needs.
func (o *Operator) reaches(t task) bool {
	running := o.machines(func(m Machine) bool { return m.On })
	return (o.SSH || !slices.Contains(t.args, "--ssh")) &&
		!slices.ContainsFunc(t.nodes, func(node string) bool { return node != "" && (!o.Console || !slices.Contains(running, node)) })
}

// commandTask fills the placeholders of a command of the program. Without nodes, it runs where the last one did.
func (o *Operator) commandTask(line string, nodes []string, here string) (task, bool) {
	words, err := shell.Fields(strings.ReplaceAll(ourProgram.ReplaceAllString(line, ""), "{node}", "'{node}'"), func(string) string { return "" })
	if err != nil || len(words) == 0 || words[0] == "help" {
		return task{}, false
	}
	args, ok := o.fill(o.withOwnBackup(words))
	switch {
	case slices.Contains(args, "--ssh"):
		nodes = []string{""}
	case len(nodes) == 0:
		nodes = []string{here}
	}
	return task{args: args, nodes: nodes}, ok
}

var (
	onLaptop    = regexp.MustCompile(`\b(own machine|laptop|workstation)\b`)
	onOthers    = regexp.MustCompile(`\bon (all|each|every|the)( of the)? others?\b`)
	onAnother   = regexp.MustCompile(`\b(on|to) (another|one of the other)\b`)
	onAll       = regexp.MustCompile(`\bon (all|each|every)\b`)
	onNamed     = regexp.MustCompile(`\b(?:on|in to) ((?:node |etcd-)?(?:[a-z]+|\d+\.)\d.*)`)
	onThis      = regexp.MustCompile(`\b(on this node|here)\b`)
	onAny       = regexp.MustCompile(`\b(on|in to) (a|any|one) [a-z ]*node\b`)
	onMentioned = regexp.MustCompile(`\bthere\b|\b(on|in to) (its|that|their|those|the) [a-z ]*nodes?\b`)
)

// place returns the nodes on which a clause asks for something, or none if it doesn't say.
func (o *Operator) place(c clause, here string) []string {
	others := o.machines(func(m Machine) bool { return m.On && m.Name != cmp.Or(here, o.Home) })
	c.words = strings.ToLower(c.words)
	switch named := onNamed.FindString(c.words); {
	case onLaptop.MatchString(c.words):
		return []string{""}
	case len(o.named(named)) > 0:
		return o.named(named)
	case onOthers.MatchString(c.words):
		return others
	case onAnother.MatchString(c.words) && len(others) > 0:
		return others[:1]
	case onAll.MatchString(c.words):
		return o.machines(func(m Machine) bool { return m.On })
	case onThis.MatchString(c.words):
		return []string{here}
	case onAny.MatchString(c.words):
		return []string{o.anyNode(here)}
	case !onMentioned.MatchString(c.words):
		return nil
	}
	if said := o.place(clause{words: onMentioned.ReplaceAllString(c.earlier, "")}, here); len(said) > 0 {
		return said
	}
	if named := o.named(c.earlier + " " + c.words); len(named) > 0 {
		return named
	}
	return []string{o.suspect().Name}
}

// anyNode returns the node at hand, or another one if that has nothing of the cluster.
func (o *Operator) anyNode(here string) string {
	here = cmp.Or(here, o.Home)
	if o.bare(here) {
		return cmp.Or(append(o.machines(func(m Machine) bool { return m.On && !m.Bare }), here)...)
	}
	return here
}

func (o *Operator) bare(node string) bool {
	return slices.Contains(o.machines(func(m Machine) bool { return m.Bare }), node)
}

// named returns the machines that a text names.
func (o *Operator) named(text string) []string {
	return o.machines(func(m Machine) bool {
		return strings.Contains(text, m.Name) || slices.ContainsFunc(m.Aliases, func(alias string) bool { return strings.Contains(text, alias) })
	})
}

func (o *Operator) machines(wanted func(Machine) bool) (names []string) {
	for _, m := range o.Site.Machines() {
		if wanted(m) {
			names = append(names, m.Name)
		}
	}
	return names
}

// suspect returns the machine that "it" means: the first whose member doesn't work, which status has shown.
func (o *Operator) suspect() Machine {
	all := o.Site.Machines()
	return all[max(0, slices.IndexFunc(all, func(m Machine) bool { return m.Troubled }))]
}

var placeholder = regexp.MustCompile(`\b[A-Z][A-Z@-]+\b`)

// fillAll replaces the placeholders that have a value.
func (o *Operator) fillAll(text string) string {
	m := o.suspect()
	values := map[string]string{
		"NAME": cmp.Or(m.Member, m.Name), "NODE": m.Name, "HOST": m.Name, "MEMBER": cmp.Or(m.Member, m.Name), "ID": m.ID, "ADDRESS": m.Address, "URL": "https://" + m.Address + ":2379",
		"PEER-URL": "https://" + m.Address + ":2380", "SIZE": "64MiB", "DURATION": "1s", "TIME": "1s", "DIR": o.Scratch,
		"FILE": o.Snapshot, "LOCATION": o.Archive,
	}
	return placeholder.ReplaceAllStringFunc(text, func(word string) string { return cmp.Or(values[word], word) })
}

// withOwnBackup puts the backup that the operator has in the place of an archive's key file. Its archive has no key.
func (o *Operator) withOwnBackup(words []string) []string {
	at := slices.Index(words, "--identity")
	if at < 0 || words[0] != "recover" || !slices.Equal(words[at+1:], []string{"FILE", "--latest"}) {
		return words
	}
	return append(words[:at], "FILE")
}

var unfilled = regexp.MustCompile(`(^|[,=/])[A-Z][A-Z@-]+($|[,=/:])`)

// fill replaces the placeholders in the arguments of the program. ok is false if one has no value.
func (o *Operator) fill(words []string) (args []string, ok bool) {
	bare := o.machines(func(m Machine) bool { return m.On && m.Bare })
	for i, word := range words {
		switch {
		case word == "FILE" && words[max(0, i-1)] == "--node-files":
			args = append(args, cmp.Or(o.Files, word))
		case word == "USER@NODE" && len(bare) > 0 && slices.Contains(words, "--rebuild"):
			args = append(args, "root@"+bare[0])
		case strings.Contains(word, "USER@NODE"):
			var logins []string
			for _, name := range o.machines(func(m Machine) bool {
				return m.On && !strings.Contains(word, m.Name) && !strings.Contains(word, m.Address)
			}) {
				logins = append(logins, "root@"+name)
			}
			args = append(args, strings.Replace(word, "USER@NODE", cmp.Or(strings.Join(logins, ","), "USER@NODE"), 1))
		case word == "FILE" && o.Snapshot == "" && o.Archive != "" && words[0] == "recover": // the backup that it has
			args = append(slices.DeleteFunc(args, func(arg string) bool { return arg == "--from-file" }), "--archive", o.Archive, "--latest")
		default:
			args = append(args, o.fillAll(word))
		}
	}
	return args, !slices.ContainsFunc(args, unfilled.MatchString)
}
