package startcmd

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockedLogHoldsUpNoTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, pipe := io.Pipe()
		w := &logWriter{out: pipe}
		w.reportDropped = func(lines int) { fmt.Fprintln(w, "dropped", lines) }
		var want strings.Builder
		began := time.Now()
		for i := range maxQueuedLines + 7 {
			fmt.Fprintln(w, "line", i)
			if i < maxQueuedLines {
				fmt.Fprintln(&want, "line", i)
			}
		}
		if waited := time.Since(began); waited != logPatience {
			t.Errorf("the callers waited for %v, want %v", waited, logPatience)
		}
		want.WriteString("dropped 7\n")
		got := make([]byte, want.Len())
		if _, err := io.ReadFull(reader, got); err != nil || string(got) != want.String() {
			t.Errorf("got the log %q and the error %v, want %q", got, err, want.String())
		}
		w.drain()
	})
}
