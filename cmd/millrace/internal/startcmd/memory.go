package startcmd

import (
	"log/slog"
	"os"
	"runtime/debug"

	"millrace/node"
)

// limitMemory divides the memory limit of the process, 0 for none, among its brokers, and gives the Go runtime its part.
func limitMemory(limit int64, setups []setup, log *slog.Logger) {
	if limit <= 0 {
		return
	}
	brokers := int64(len(setups))
	each := max(limit/brokers, 1)
	for i := range setups {
		setups[i].config.Memory = each
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(brokers * node.RuntimeMemory(each))
	}
	log.Info("memory budgets derived from the cgroup limit", "limit", limit, "GOMEMLIMIT", debug.SetMemoryLimit(-1))
	if each < node.RecommendedMemory {
		log.Warn("cgroup memory limit may be too low for a broker under load", "MiB", each>>20, "recommended", node.RecommendedMemory>>20)
	}
}
