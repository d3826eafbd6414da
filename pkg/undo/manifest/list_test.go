package manifest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// longList returns a List in YAML with three ConfigMaps, which as a whole is past the limit of an object.
func longList(indent string) string {
	var list strings.Builder
	list.WriteString("apiVersion: v1\nitems:\n")
	for i := range 3 {
		const item = "%[1]s- metadata:\n%[1]s    name: c%[2]d\n%[1]s  data:\n%[1]s    text: |\n%[1]s      - %[3]s\n"
		fmt.Fprintf(&list, item, indent, i, strings.Repeat("x", maxObject/2))
	}
	return list.String()
}

func TestLongList(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	const end = "kind: ConfigMapList\nmetadata:\n  resourceVersion: \"\"\n"
	item := `{"metadata": {"name": "c%d"}, "data": {"text": "` + strings.Repeat("x", maxObject/2) + `"}}`
	inJSON := fmt.Sprintf(`{"apiVersion": "v1", "items": [`+item+","+item+","+item+`], "kind": "ConfigMapList"}`, 0, 1, 2)
	for name, manifest := range map[string]string{
		"kubectl's": longList("") + end,
		"indented":  longList("  ") + end,
		"CRLF":      strings.ReplaceAll(longList("")+end, "\n", "\r\n"),
		"JSON":      inJSON,
	} {
		got, err := manifestRead(t, &Reader{In: strings.NewReader(manifest)}, "-")
		if got != "configmap/c0 configmap/c1 configmap/c2" || err != nil {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}

func TestLongListWithABadItem(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	for item, want := range map[string]string{
		"- a: b: c\n": "see line 18",
		"- data: " + strings.Repeat("x", maxObject) + "\n": "more than 4 MiB",
	} {
		manifest := longList("") + item + "kind: ConfigMapList\n"
		if _, err := manifestRead(t, &Reader{In: strings.NewReader(manifest)}, "-"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
