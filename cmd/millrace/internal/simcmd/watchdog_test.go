package simcmd

import (
	"os"
	"runtime"
	"testing"
	"time"
)

func TestIsStarved(t *testing.T) {
	const limit = 5 * time.Minute
	for _, c := range []struct {
		name          string
		total, recent time.Duration
		want          bool
	}{
		{"a low priority on a busy machine", 4 * time.Second, 4 * time.Second, true},
		{"blocked", 4 * time.Second, 10 * time.Millisecond, false},
		{"a loop on an idle machine", limit, limit, false},
		{"a loop on a busy machine", limit / 2, time.Minute, false},
		{"an unknown CPU time", 0, 0, false},
	} {
		if got := isStarved(c.total, c.recent, limit); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestCPUTimeGrows(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports it")
	}
	start := cpuTimeOf(os.Getpid())
	for range 100_000 {
		if cpuTimeOf(os.Getpid()) > start {
			return
		}
	}
	t.Errorf("got %v of CPU time after 100,000 readings, want more", start)
}
