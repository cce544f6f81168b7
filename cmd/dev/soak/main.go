//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
	"time"
)

// memoryLimit is the soft limit of this process.
const memoryLimit = 256 << 20

type options struct {
	duration    time.Duration
	broker, dir string
	swaps       bool
}

func main() {
	var o options
	minutes := flag.Int("minutes", 60, fmt.Sprintf("length of the run; fewer than %d give too few samples to pass", minMinutes))
	flag.StringVar(&o.broker, "broker", "build/millrace", "the broker's binary")
	flag.StringVar(&o.dir, "dir", "build/soak-runs", "where to keep logs, samples and profiles")
	flag.BoolVar(&o.swaps, "swaps", true, "let two brokers swap their addresses every fifth day")
	flag.Parse()
	if flag.NArg() > 0 || *minutes < 1 {
		fmt.Fprintln(os.Stderr, "soak takes no arguments, and --minutes must be at least 1")
		os.Exit(2)
	}
	o.duration = time.Duration(*minutes) * time.Minute
	debug.SetMemoryLimit(memoryLimit)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := inNamespaces(ctx, func() error { return soak(ctx, o) })
	stop()
	if err == nil {
		return
	}
	if !errors.Is(err, errReported) {
		fmt.Fprintln(os.Stderr, "soak: FAILED:", err)
	}
	os.Exit(1)
}
