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

// shutdownTimeout is the time for a graceful exit after the first signal. Including process exit, that stays below two seconds.
const shutdownTimeout = 1500 * time.Millisecond

// LeaveTimeout is the part of shutdownTimeout in which an interrupted consumer may commit and leave its group.
const LeaveTimeout = time.Second

// sameSignal is the window in which a repeated signal counts as one: timeout(1) signals both the process and its group.
const sameSignal = 100 * time.Millisecond

// Interruptible returns a context that the first signal cancels. A second signal exits the process, as does shutdownTimeout
// after the first. A broker is exempt from the timeout, because transferring leadership may take longer.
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

// FirstWord returns the first argument that is not a flag.
func FirstWord(arguments []string) string {
	for _, a := range arguments {
		if !strings.HasPrefix(a, "-") {
			return a
		}
	}
	return ""
}
