package cli

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// shutdownTimeout is how long a command may take to end in order after the first signal. With what the process itself needs that
// is less than two seconds.
const shutdownTimeout = 1500 * time.Millisecond

// LeaveTimeout is the part of it in which an interrupted consumer may commit and leave its group.
const LeaveTimeout = time.Second

// sameSignal is how soon a signal comes again when it was sent once: timeout(1) sends it to the process and to its group.
const sameSignal = 100 * time.Millisecond

// Interruptible returns a context that the first signal ends. The second signal ends the process at once. So does endingTime
// after the first one, except for a broker: handing over to the others may take longer, and is worth it.
func Interruptible(args []string, st Streams) context.Context {
	ctx, interrupt := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-signals
		interrupt()
		for same := time.After(sameSignal); same != nil; {
			select {
			case <-signals:
			case <-same:
				same = nil
			}
		}
		var late <-chan time.Time
		if FirstWord(args) != "start" {
			late = time.After(shutdownTimeout - sameSignal)
		}
		select {
		case <-signals:
		case <-late:
		}
		s := &Session{Streams: st, JSON: slices.Contains(args, "--json")}
		s.printFailure(&Failure{Exit: ExitInterrupted, Message: "interrupted"})
		os.Exit(ExitInterrupted)
	}()
	return ctx
}

// FirstWord is the first argument that is no flag.
func FirstWord(arguments []string) string {
	for _, a := range arguments {
		if !strings.HasPrefix(a, "-") {
			return a
		}
	}
	return ""
}
