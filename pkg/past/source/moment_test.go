package source

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 12, 17, 14, 10, 0, 0, time.FixedZone("", 2*3600))
	for text, want := range map[string]string{
		"704": "revision 704", "14": "revision 14",
		"1h": "2026-12-17T11:10:00Z", "-90s": "2026-12-17T12:08:30Z", "2d": "2026-12-15T12:10:00Z", "-0.5d": "2026-12-17T00:10:00Z",
		"14:03": "2026-12-17T12:03:00Z", "14:03:07": "2026-12-17T12:03:07Z", "14:11": "2026-12-16T12:11:00Z", "00:00": "2026-12-16T22:00:00Z",
		"2026-12-17T11:00:00.5Z": "2026-12-17T11:00:00.5Z", "2026-12-17 10:00Z": "2026-12-17T10:00:00Z", "2026-12-17T12:30:00+02:00": "2026-12-17T10:30:00Z",
		"yesterday": "", "-x": "", "--5m": "", "-5": "", "0": "", "0s": "", "25:00": "", "": "",
		"1e30d": "", "NaNd": "", "+1h": "", "2026-12-16": "", "12/11/2026 14:03": "", "2026-12-16 14:03 CST": "", "2026-02-30 14:03": "", "2 ago": "",
		"2H AGO": "2026-12-17T10:10:00Z", "an hour ago": "2026-12-17T11:10:00Z", "2:03pm": "2026-12-17T12:03:00Z", "yesterday 9am": "2026-12-16T07:00:00Z", "2M ago": "",
		"2026/12/16 14:03": "2026-12-16T12:03:00Z", `"2026-12-16 14:03"`: "2026-12-16T12:03:00Z", "2026-12-16t14:03:00z": "2026-12-16T14:03:00Z",
		"Wed 2026-12-16 14:03:00 UTC": "2026-12-16T14:03:00Z", "Wed, 16 Dec 2026 14:03:00 GMT": "2026-12-16T14:03:00Z",
		"1d2h": "2026-12-16T10:10:00Z", "2h ago": "2026-12-17T10:10:00Z", "2 weeks ago": "2026-12-03T12:10:00Z", " 704 ": "revision 704",
		"yesterday 09:00": "2026-12-16T07:00:00Z", "Today 09:00": "2026-12-17T07:00:00Z", "12:05 UTC": "2026-12-17T12:05:00Z", "13:00Z": "2026-12-16T13:00:00Z",
		"2026-12-17T10:00:00": "2026-12-17T08:00:00Z", "2026-12-16 14:03": "2026-12-16T12:03:00Z", "2026-12-16 14:03 UTC": "2026-12-16T14:03:00Z",
		"2026-12-16 14:03:05 +0100": "2026-12-16T13:03:05Z", "2026-12-16T14:03:05+0100": "2026-12-16T13:03:05Z", "20261216T140305Z": "2026-12-16T14:03:05Z",
		"20261216T140305.250Z": "2026-12-16T14:03:05.25Z", "Wed, 16 Dec 2026 14:03:05 +0100": "2026-12-16T13:03:05Z",
		"2026-12-16 14:03:05.5 +0100 CET": "2026-12-16T13:03:05.5Z", "2026-12-16 14:03:05 +0000 UTC": "2026-12-16T14:03:05Z",
	} {
		m, err := ParseMoment(text, now)
		got := m.Time().UTC().Format(time.RFC3339Nano)
		if m.Revision() > 0 {
			got = fmt.Sprintf("revision %d", m.Revision())
		}
		if _, refused := errors.AsType[*MomentError](err); refused != (want == "") || !refused && (got != want || m.CheckPast() != nil) {
			t.Errorf("%q: %s, %v; want %q", text, got, err, want)
		}
	}
	if m, err := ParseMoment("2026-12-17T12:11:00Z", now); err != nil || m.CheckPast() == nil {
		t.Errorf("a time in the future: %v, and CheckPast says %v", err, m.CheckPast())
	}
}

func TestSummerTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	night := time.Date(2027, 3, 28, 1, 0, 0, 0, berlin)
	if got, err := ParseMoment("02:30", night); err != nil || night.Sub(got.Time()) != 22*time.Hour+30*time.Minute {
		t.Errorf("the day before it starts: %s, %v", got.Time(), err)
	}
	_, err = ParseMoment("02:30", night.Add(5*time.Hour))
	if refused, ok := errors.AsType[*MomentError](err); !ok || refused.SummerTime.IsZero() {
		t.Errorf("a time that was skipped: %v", err)
	}
	for _, text := range []string{"2026-10-25 02:30", "2026-03-29 02:30"} {
		if got, err := ParseMoment(text, night); err == nil {
			t.Errorf("%s is taken for %s", text, got.Time())
		}
	}
	if m, err := ParseMoment("2026-07-01 14:03", night); m.Reading() != "2026-07-01 14:03 means 2026-07-01T14:03:00+02:00, which is 2026-07-01T12:03:00Z" {
		t.Errorf("a time in summer, typed in winter: %q, %v", m.Reading(), err)
	}
	for _, hour := range []int{0, 3, 23} {
		now := time.Date(2026, 10, 25, hour, 45, 0, 0, time.UTC).In(berlin)
		for text, twice := range map[string]bool{"01:30": false, "02:30": true, "03:30": false} {
			if got, err := ParseMoment(text, now); (err != nil) != twice {
				t.Errorf("%s at %s: %s, %v", text, now, got.Time(), err)
			}
		}
	}
}

func FuzzParseMoment(f *testing.F) {
	for _, text := range []string{"7", "-2d", "1e30d", "14:03", "2026-07-25 16:30+02:00"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseMoment(text, noon)
		if err == nil && (m.Revision() > 0) == m.hasTime() {
			t.Errorf("%q is revision %d at %s", text, m.Revision(), m.Time())
		}
	})
}
