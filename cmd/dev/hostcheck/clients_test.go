package main

import "testing"

var (
	// brokerCode is what client code must not depend on, however indirectly. A change to it then recompiles no client.
	brokerCode = []string{
		"millrace", "node", "node/internal...", "node/coordinator", "node/store", "node/shard", "partition", "wal",
		"net/peer", "net/server",
	}
	// clientCode reaches a cluster over the network only.
	clientCode = []string{
		"internal/client/admin", "internal/api/adminapi", "internal/api/health", "internal/client/apply", "internal/client/browse", "internal/client/recopy",
		"internal/format/registry", "internal/client/clientconfig", "cmd/millrace/internal/...",
	}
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
