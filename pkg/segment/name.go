package segment

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Name is the information in the name of a segment's object, so that a listing is enough to find a
// segment. The names of a timeline sort by first revision.
type Name struct {
	First, Last Revision
	Time        time.Time // the segment's LastTime, rounded down to TimeLayout's milliseconds
	Writer      WriterID
}

// TimeLayout is the format of times in names, in UTC. As text they sort by time.
const TimeLayout = "20060102T150405.000Z"

// String returns seg-FIRST-LAST-TIME-WRITER.kseg, with revisions and writer in hexadecimal.
func (n Name) String() string {
	var number [8]byte // fmt would take half of the time that planning to prune a long archive takes
	name := append(make([]byte, 0, len(nameShape)), "seg-"...)
	name = append(hex.AppendEncode(name, binary.BigEndian.AppendUint64(number[:0], uint64(n.First))), '-')
	name = append(hex.AppendEncode(name, binary.BigEndian.AppendUint64(number[:0], uint64(n.Last))), '-')
	name = append(n.Time.UTC().AppendFormat(name, TimeLayout), '-')
	return string(append(hex.AppendEncode(name, binary.BigEndian.AppendUint32(number[:0], uint32(n.Writer))), ".kseg"...))
}

// nameShape has an x for each hexadecimal digit of a name, and a 9 for each decimal one. A regular expression would take a
// tenth of the time of a search in a long archive.
const nameShape = "seg-xxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-99999999T999999.999Z-xxxxxxxx.kseg"

func hasNameShape(s string) bool {
	fits := len(s) == len(nameShape)
	for i := 0; fits && i < len(s); i++ {
		switch c, digit := s[i], s[i] >= '0' && s[i] <= '9'; nameShape[i] {
		case 'x':
			fits = digit || c >= 'a' && c <= 'f'
		case '9':
			fits = digit
		default:
			fits = c == nameShape[i]
		}
	}
	return fits
}

// ParseName parses exactly the names that String returns.
func ParseName(s string) (Name, error) {
	if !hasNameShape(s) {
		return Name{}, fmt.Errorf("parse %q: not a segment's name", s)
	}
	part := strings.Split(strings.TrimSuffix(s, ".kseg"), "-")
	first, err1 := strconv.ParseInt(part[1], 16, 64)
	last, err2 := strconv.ParseInt(part[2], 16, 64)
	if err1 != nil || err2 != nil || first < 1 || last < first {
		return Name{}, fmt.Errorf("parse %q: its revisions can't be", s)
	}
	at, err := time.Parse(TimeLayout, part[3])
	if err != nil {
		return Name{}, fmt.Errorf("parse %q: its time can't be", s)
	}
	writer, err := strconv.ParseUint(part[4], 16, 32)
	if err != nil {
		return Name{}, fmt.Errorf("parse %q: %w", s, err)
	}
	return Name{Revision(first), Revision(last), at.UTC(), WriterID(writer)}, nil
}
