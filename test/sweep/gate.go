package sweep

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"sync"
)

// fault is a way in which a request fails.
type fault string

const (
	refused   fault = "refused"   // the server is out of order, or the file can't be opened
	forbidden fault = "forbidden" // the user lacks the right
	late      fault = "late"      // the server reports that its time has run out
	empty     fault = "empty"     // the answer or the file has no content
	silent    fault = "silent"    // no answer comes, so the command's own limit has to end the wait
)

// cause is in the text of each error that a server makes up.
const cause = "out of order"

// lasting is how often a request fails. That is more often than any client tries, and lets a command that polls go on.
const lasting = 8

// request is what a command asks for. Its name is the same in each run, and for each member.
type request struct {
	name       string
	changes    bool // it writes or deletes
	canBeEmpty bool
	long       bool   // it takes longer with more data, so its limit can't be waited out
	file       string // its path, if it is a file or a folder
}

// failure makes a request fail, after it has worked skip times on a server.
type failure struct {
	request
	fault fault
	skip  int
}

func (f failure) String() string { return fmt.Sprintf("%s %s after %d", f.name, f.fault, f.skip) }

// protocol names the requests to one kind of server, and fails them as that server would.
type protocol struct {
	describe func(*http.Request) request
	fail     func(http.ResponseWriter, *http.Request, fault)
}

// gate stands before all servers of one run. It records the requests, and lets one of them fail.
type gate struct {
	failure failure

	mu      sync.Mutex
	seen    map[request]int // the most that one server got
	changes []string        // the names of those that got through
}

func (g *gate) before(p protocol, server http.Handler) http.Handler {
	counts := map[request]int{}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case g.admits(p.describe(r), counts):
			server.ServeHTTP(w, r)
		case g.failure.fault == silent:
			_, _ = io.Copy(io.Discard, r.Body) // only then does net/http notice a client that is gone
			<-r.Context().Done()
		default:
			p.fail(w, r, g.failure.fault)
		}
	})
}

func (g *gate) admits(r request, counts map[request]int) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	counts[r]++
	g.seen[r] = max(g.seen[r], counts[r])
	nth := counts[r] - g.failure.skip
	if r == g.failure.request && (nth == 1 || nth > 1 && nth <= lasting && g.failure.fault != silent) {
		return false
	}
	if r.changes {
		g.noteChange(r.name)
	}
	return true
}

// upkeep matches the changes that no result depends on: a page of the inventory is deleted after a newer one has replaced it, and a
// writer stores a record again that it can't read.
var upkeep = regexp.MustCompile(`(?i)delete .*/records/inventory/|create .*/records/policy/`)

// noteChange needs the lock.
func (g *gate) noteChange(name string) {
	if !slices.Contains(g.changes, name) && !upkeep.MatchString(name) {
		g.changes = append(g.changes, name)
	}
}
