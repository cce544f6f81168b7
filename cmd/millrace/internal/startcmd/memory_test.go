package startcmd

import (
	"log/slog"
	"runtime/debug"
	"testing"

	"millrace/node"
)

func TestLimitMemory(t *testing.T) {
	const before = 1 << 50
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct {
		variable              string
		limit                 int64
		brokers               int
		wantEach, wantRuntime int64
	}{
		{"", 0, 1, 0, before},
		{"", 256 << 20, 1, 256 << 20, 112 << 20},
		{"", 3 << 30, 3, 1 << 30, 3 * node.RuntimeMemory(1<<30)},
		{"off", 256 << 20, 1, 256 << 20, before},
	} {
		t.Setenv("GOMEMLIMIT", c.variable)
		debug.SetMemoryLimit(before)
		setups := make([]setup, c.brokers)
		limitMemory(c.limit, setups, slog.New(slog.DiscardHandler))
		if each, runtime := setups[c.brokers-1].config.Memory, debug.SetMemoryLimit(-1); each != c.wantEach || runtime != c.wantRuntime {
			t.Errorf("%+v: got %d for each broker and %d for the runtime", c, each, runtime)
		}
	}
}
