package loglimit

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

func TestEachMessageIsWrittenOnceAMinute(t *testing.T) {
	w := sim.New(1, sim.Options{})
	defer w.Close()
	var out strings.Builder
	w.AddNode("n").Boot(func(h host.Host) {
		h.Log = slog.New(slog.NewTextHandler(&out, nil))
		log := New(h)
		for range 150 {
			log.Warn("first")
			log.Error("second")
			h.Clock.Sleep(time.Second)
		}
		w.Stop()
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"WARN msg=first", "ERROR msg=second"} {
		if got := strings.Count(out.String(), line); got != 3 {
			t.Errorf("%s: got %d lines in 150 seconds, want 3", line, got)
		}
	}
}
