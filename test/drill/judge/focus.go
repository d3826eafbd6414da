package judge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// layers are the program's words for the areas.
var layers = map[Area]string{
	Process: "process", Network: "network", Disk: "disk", Data: "data", Certificates: "certificates", Settings: "settings", APIServer: "API server",
}

// Fault is something that a drill has broken.
type Fault struct {
	Nodes   []string // that were hit; for a link, both ends
	Areas   []Area   // in which it lies
	Dormant bool     // it may have no effect at present
}

// Focus is where the evidence of status points. It is empty if nothing stands out.
type Focus struct {
	Nodes []string `json:"nodes"`
	Layer string   `json:"layer"`
}

func (f Focus) String() string {
	if len(f.Nodes) == 0 && f.Layer == "" {
		return "nothing"
	}
	return cmp.Or(f.Layer, "no layer") + " on " + cmp.Or(strings.Join(f.Nodes, ","), "no node")
}

var jsonStart = regexp.MustCompile(`(?m)^\{`)

// Focus returns that of the first cluster in the output of status -o json, which may have notices around it. A status that
// has failed before it printed anything has none.
func (c Command) Focus() (Focus, error) {
	at := jsonStart.FindStringIndex(c.Output)
	if at == nil {
		return Focus{}, nil
	}
	var list struct {
		Items []struct {
			Evidence struct {
				Focus Focus `json:"focus"`
			} `json:"evidence"`
		} `json:"items"`
	}
	if err := json.NewDecoder(strings.NewReader(c.Output[at[0]:])).Decode(&list); err != nil {
		return Focus{}, fmt.Errorf("read the JSON of %s: %w", c.Name(), err)
	}
	if len(list.Items) == 0 {
		return Focus{}, nil
	}
	return list.Items[0].Evidence.Focus, nil
}

// Mark says how well a look has found the faults.
type Mark string

// The marks.
const (
	Right    Mark = "right"
	Missed   Mark = "missed"
	NoEffect Mark = "without effect"
)

// Score is the mark of a look, and the reason for it.
type Score struct {
	Mark            Mark
	Expected, Shown string
}

// ScoreLook compares the focus of a status with the truth. It must name a node that was hit, no other node, and the layer of a fault.
//
// A cluster can work in spite of a fault that is there to be seen, such as a dead link between two followers. So "healthy"
// excuses an empty focus only if all faults are dormant.
func ScoreLook(status Command, shown Focus, faults []Fault, s State) Score {
	var hit, broken, expected []string
	excused := status.Healthy() && s.Well()
	for _, f := range faults {
		var own []string
		for _, area := range f.Areas {
			own = append(own, layers[area])
		}
		hit, broken = append(hit, f.Nodes...), append(broken, own...)
		expected = append(expected, Focus{f.Nodes, strings.Join(own, " or ")}.String())
		excused = excused && f.Dormant
	}
	score := Score{Mark: Missed, Expected: strings.Join(expected, ", or "), Shown: shown.String()}
	onlyHit := !slices.ContainsFunc(shown.Nodes, func(node string) bool { return !slices.Contains(hit, node) })
	switch {
	case len(shown.Nodes) > 0 && onlyHit && slices.Contains(broken, shown.Layer):
		score.Mark = Right
	case len(shown.Nodes) == 0 && shown.Layer == "" && excused:
		score.Mark = NoEffect
	}
	return score
}
