package logs

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Window is how far back the logs of a running cluster are read.
const Window = time.Hour

// Program is the writer of a log.
type Program string

// The programs. A service that runs several of them in one process has its own name.
const (
	Etcd      Program = "etcd"
	APIServer Program = "API server"
	Kubelet   Program = "kubelet"
	Kernel    Program = "kernel"
)

// Digest is what one program has logged on one node.
type Digest struct {
	Program  Program
	Unread   string    // why the log could not be read; empty if it could
	Last     time.Time // of the last line that has a level
	Messages []Message // in the order of their first lines
	Events   []Event   // the last ones, in order
	Ready    time.Time // when etcd last began to serve clients
}

// Message is a group of warnings or errors with the same text, about the same peer.
type Message struct {
	Level       Level
	Text        string // of the last line
	Example     string // the latest error; for slow requests, the error or key of the slowest
	Peer        string
	Count       int
	First, Last time.Time
	Since       time.Time     // the first after the last pause
	Longest     time.Duration // of those that name a time
}

// pause is longer than etcd takes to repeat a warning.
const pause = time.Minute

// The limits of a digest.
const (
	mostMessages = 200
	longestText  = 120
	longestError = 200
)

// usual matches what every healthy cluster logs. It is the only filter.
var usual = regexp.MustCompile(strings.Join([]string{
	`^(Running http and grpc server on single port|simple token is not cryptographically signed|check file permission)`,
	`^request stats`, // a second line about a slow request
	`^rejected connection.*(EOF|reset by peer)$`,     // a probe of the port
	`^(Skipping API|Resetting endpoints for master)`, // the start of an API server
	`(?i:\bdeprecated\b)`,
	`(context|operation was) canceled"?$`, // a client has gone
	`use of closed network connection"?$`, // the program has closed it itself
}, "|"))

// variable matches what differs between the lines of one message.
var variable = regexp.MustCompile(`"[^"]*"?|\b[0-9a-f]{8,}\b|\d+`)

// Kind returns what the messages of one group have in common, also between nodes.
func (m Message) Kind() string { return variable.ReplaceAllString(m.Text, "_") }

// Read adds the lines of a log that are not older than since. Each call begins a new run of the program.
func (d *Digest) Read(log []byte, since time.Time) {
	var r run
	groups := map[[2]string]int{}
	for i, m := range d.Messages {
		groups[[2]string{m.Kind(), m.Peer}] = i
	}
	var now time.Time
	for text := range bytes.Lines(log) {
		line := Parse(string(text))
		line.Text, line.Error = ends(line.Text), ends(line.Error)
		now = cmp.Or(line.At, now)
		line.At = now
		line.Level = cmp.Or(line.Level, d.levelOfPlain(line))
		if line.Level == Plain {
			continue
		}
		if now.After(d.Last) {
			d.Last = now
		}
		if repeated := d.follow(&r, line, since); !repeated && !now.Before(since) {
			d.count(line, groups)
		}
	}
	for i, m := range d.Messages { // only now, because that is slow
		d.Messages[i].Text, d.Messages[i].Example = input.HideSecrets(m.Text), tail(m.Example)
	}
}

// ends returns a text without its middle if it is very long, because patterns take up to 2 s for each MB. Much more is kept than
// is shown, so that a secret which reaches into the shown part is still recognised. The longest private keys have 7 kB.
func ends(text string) string {
	const kept = 16 << 10
	if len(text) <= 2*kept {
		return text
	}
	return strings.ToValidUTF8(text[:kept]+"…"+text[len(text)-kept:], "")
}

// levelOfPlain returns the level of a line that has none. Of the kernel, only warnings and errors are asked for.
func (d *Digest) levelOfPlain(line Line) Level {
	switch {
	case d.Program == Kernel && !line.At.IsZero():
		return Warning
	case d.Program != Etcd && strings.HasPrefix(line.Text, "Error: "): // cobra's words for a wrong flag
		return Fatal
	}
	return Plain
}

func (d *Digest) count(line Line, groups map[[2]string]int) {
	if line.Level == Info || line.Level != Fatal && usual.MatchString(line.String()) {
		return
	}
	latest := Message{Level: line.Level, Text: head(line.Text), Peer: line.Peer, First: line.At}
	key := [2]string{latest.Kind(), latest.Peer}
	at, known := groups[key]
	if !known && len(d.Messages) >= mostMessages && line.Level != Fatal {
		return
	}
	if !known {
		at, d.Messages = min(len(d.Messages), mostMessages), append(d.Messages[:min(len(d.Messages), mostMessages)], latest)
		groups[key] = at
	}
	m := &d.Messages[at]
	if line.At.Sub(m.Last) > pause {
		m.Since = line.At
	}
	m.Text = latest.Text
	switch {
	case line.Took == 0:
		m.Example = cmp.Or(line.Error, overflow(line.Text), m.Example)
	case line.Took >= m.Longest:
		m.Example = cmp.Or(line.Error, line.Key)
	}
	m.Count, m.Last, m.Longest = m.Count+1, line.At, max(m.Longest, line.Took)
}

// head returns the beginning of a text, without a struct that it quotes.
func head(text string) string {
	text, _, _ = strings.Cut(text, " {")
	if len(text) <= longestText {
		return text
	}
	text = input.HideSecrets(text) // a part of one may not be recognised
	return strings.ToValidUTF8(text[:min(len(text), longestText)], "") + " …"
}

// overflow returns a text if head would cut it.
func overflow(text string) string {
	if len(text) <= longestText {
		return ""
	}
	return text
}

// tail returns the end of an error, where Go puts the cause.
func tail(text string) string {
	text = strings.Join(strings.Fields(input.HideSecrets(text)), " ")
	if len(text) <= longestError {
		return text
	}
	_, words, _ := strings.Cut(text[len(text)-longestError+len("… "):], " ")
	return "… " + words
}

// About returns the messages about a peer that have an error. A new member knows only the URLs of its peers.
func (d *Digest) About(peer string, urls []string) []Message {
	return slices.DeleteFunc(slices.Clone(d.Messages), func(m Message) bool {
		about := m.Peer == peer || slices.ContainsFunc(urls, func(url string) bool { return strings.HasPrefix(m.Example, `Get "`+url+`/members"`) })
		return !about || m.Example == ""
	})
}
