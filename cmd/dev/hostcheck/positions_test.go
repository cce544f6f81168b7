package main

import (
	"slices"
	"strings"
	"testing"
)

var (
	// belowBroker has the only directories of internal that the broker may depend on.
	belowBroker = []string{"internal/base/...", "internal/storage/...", "internal/api/...", "internal/table/..."}
	// besideBroker has the directories that neither depend on the broker, nor the broker on them.
	besideBroker = []string{
		"internal/system/...", "internal/auth/...", "internal/backend/...", "internal/format/...", "internal/client/...",
	}
	// brokerCode is what client code must not depend on, however indirectly. A change to it then recompiles no client.
	brokerCode = []string{
		"millrace", "node", "node/internal...", "node/internal/coordinator", "node/store", "node/shard", "partition", "wal",
		"net/peer", "net/server",
	}
	// clientCode reaches a cluster over the network only, if at all.
	clientCode = slices.Concat(belowBroker, besideBroker, []string{"cmd/millrace/internal/..."})
	// brokerCommands run a broker, or open its data directory.
	brokerCommands = []string{
		"cmd/millrace/internal/startcmd", "cmd/millrace/internal/startapply", "cmd/millrace/internal/chaoscmd",
		"cmd/millrace/internal/simcmd", "cmd/millrace/internal/recovercmd", "cmd/millrace/internal/walcmd",
		"cmd/millrace/internal/podcmd",
	}
)

func TestClientsDoNotImportTheBroker(t *testing.T) {
	for _, p := range listModule(t, "./...") {
		pkg, inside := relativePath(p.ImportPath)
		if !inside || !matches(clientCode, pkg) {
			continue
		}
		var got []string
		for _, dependency := range p.Deps {
			if to, inside := relativePath(dependency); inside && matches(brokerCode, to) {
				got = append(got, to)
			}
		}
		switch exempt := matches(brokerCommands, pkg); {
		case got != nil && !exempt:
			t.Errorf("%s depends on %v: want its types from a leaf package, such as internal/api/adminapi", pkg, got)
		case got == nil && exempt:
			t.Errorf("%s does not depend on the broker: want it removed from brokerCommands", pkg)
		}
	}
}

func TestBrokerImportsOnlyWhatIsBelowIt(t *testing.T) {
	for _, p := range listModule(t, "./node") {
		pkg, inside := relativePath(p.ImportPath)
		if inside && strings.HasPrefix(pkg, "internal/") && !matches(belowBroker, pkg) {
			t.Errorf("node depends on %s: want only %v", pkg, belowBroker)
		}
	}
}
