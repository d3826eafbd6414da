package promises

import (
	"go/ast"
	"go/types"
	"testing"
)

// TestPromisedGauges lists the names of the agent's gauges. Some appear only after a gap or a failed proof, so the
// registry that TestPromisedAgentMetrics of agentcmd reads doesn't have them all.
func TestPromisedGauges(t *testing.T) {
	t.Parallel()
	var names []string
	for _, p := range today(t) {
		if p.PkgPath != module+"/pkg/agent/daemon" {
			continue
		}
		for _, call := range nodesOf[*ast.CallExpr](p) {
			function, ok := p.TypesInfo.TypeOf(call.Fun).(*types.Signature)
			if !ok || function.Params().Len() < 2 || function.Params().At(1).Name() != "help" {
				continue
			}
			if name, ok := constantText(p, call.Args[0]); ok {
				names = append(names, name)
			}
		}
	}
	Keep(t, "testdata/agent-gauges.txt", names, *update)
}
