package history

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
)

// idDigits are those of Crockford's base 32, which has no letters that look like digits.
const idDigits = "0123456789abcdefghjkmnpqrstvwxyz"

// plainDigits are those of [strconv.FormatInt].
const plainDigits = "0123456789abcdefghijklmnopqrstuv"

// checkLength is the number of digits at the end of an ID that depend on the object.
const checkLength = 2

// ActionID names an action by one of its writes. It has that write's revision, so it is the same in etcd, in an API server and in a
// backup, and shows where to read. Two more digits depend on the object, so a typing mistake hardly ever names another action.
type ActionID string

func (w *Write) id() ActionID {
	sum := crc32.ChecksumIEEE(fmt.Appendf(nil, "%d %s", w.Revision, w.Object.Object))
	return ActionID(translate(strconv.FormatInt(w.Revision, 32), plainDigits, idDigits) + string([]byte{idDigits[sum%32], idDigits[sum/32%32]}))
}

// writeOf returns the write that an ID names, or nil. If an API server's revisions are timestamps, that of a deletion within a gap
// is only close to the true one, and may differ between two commands. Its place among the other writes is the same.
func (l *Log) writeOf(id ActionID) *Write {
	revision := id.Revision()
	if named := l.writesNamed(id); len(named) > 0 {
		return named[0]
	}
	if l.in.Recent == 0 || revision < firstTimestamp || revision <= l.From {
		return nil
	}
	first, _ := slices.BinarySearchFunc(l.writes, revision, func(w *Write, revision int64) int { return cmp.Compare(w.Revision, revision) })
	for first > 0 && l.writes[first-1].Verb == Deleted {
		first--
	}
	for _, w := range l.writes[first:] {
		if w.Verb != Deleted {
			break
		}
		if (&Write{Object: w.Object, Revision: revision}).id() == id {
			return w
		}
	}
	return nil
}

// writesNamed returns a write of each action that an ID may mean. There can be several only in a recording, which has all changes of a
// gap at one revision. A list shows the ID of an action's first write, in all namespaces or in one, so those count first.
func (l *Log) writesNamed(id ActionID) []*Write {
	var leading, others []*Write
	revision := id.Revision()
	for _, a := range l.actions {
		i := slices.IndexFunc(a.writes, func(w *Write) bool { return w.Revision == revision && w.id() == id })
		switch {
		case i < 0:
		case slices.ContainsFunc(a.writes[:i], func(w *Write) bool { return w.Namespace == a.writes[i].Namespace }):
			others = append(others, a.writes[i])
		default:
			leading = append(leading, a.writes[i])
		}
	}
	if len(leading) > 0 {
		return leading
	}
	return others
}

// ParseActionID reads an ID as a person types it.
func ParseActionID(text string) (ActionID, error) {
	id := ActionID(strings.ToLower(strings.TrimSpace(text)))
	if id.Revision() <= 0 || strings.Trim(string(id), idDigits) != "" {
		return "", fmt.Errorf("%q is not the ID of an action", text)
	}
	return id, nil
}

// Revision returns the revision encoded in the ID, or 0 if the ID is invalid.
func (id ActionID) Revision() int64 {
	revision, err := strconv.ParseInt(translate(string(id[:max(len(id)-checkLength, 0)]), idDigits, plainDigits), 32, 64)
	if err != nil {
		return 0
	}
	return revision
}

// translate replaces each digit by that in the same place of another set, and anything else by a question mark.
func translate(text, from, to string) string {
	return strings.Map(func(digit rune) rune {
		if i := strings.IndexRune(from, digit); i >= 0 {
			return rune(to[i])
		}
		return '?'
	}, text)
}
