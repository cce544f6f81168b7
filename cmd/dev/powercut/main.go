//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"millrace/cmd/internal/gate"
	"millrace/cmd/internal/loopdisk"
	"millrace/internal/system/ctxtime"
)

// roundLimit ends a round in which the cluster does not recover. A round takes seconds.
const roundLimit = 5 * time.Minute

func main() {
	binary := flag.String("broker", "build/millrace", "the broker's binary")
	rounds := flag.Int("rounds", 2*len(scenarios), "rounds before the control; they take the scenarios in turn")
	late := flag.Bool("late", false, "play only the scenarios in which the third broker restarts late")
	seed := flag.Uint64("seed", 1, "selects the stalls, the victims and the surviving sectors")
	two := flag.Bool("two-replicas", false, "use two replicas, and also cut the power during takeovers and returns")
	flag.Parse()
	if flag.NArg() > 0 || *rounds < 1 {
		fmt.Fprintln(os.Stderr, "powercut takes no arguments, and --rounds must be at least 1")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, *binary, *rounds, *seed, *two, *late)
	stop()
	switch {
	case errors.Is(err, loopdisk.ErrUnavailable):
		gate.Skip("power cuts: " + err.Error())
	case err != nil:
		fmt.Fprintln(os.Stderr, "powercut: FAILED:", err)
		os.Exit(1)
	default:
		gate.Report(gate.Counts{Passed: *rounds + 1})
		fmt.Printf("passed: nothing was lost in %d rounds, and the control's losses were detected\n", *rounds)
	}
}

func run(ctx context.Context, binary string, rounds int, seed uint64, twoReplicas, late bool) (err error) {
	dir, err := os.MkdirTemp("", "millrace-powercut-")
	if err != nil {
		return err
	}
	c := &cluster{random: rand.New(rand.NewPCG(seed, 0)), replicas: nodes}
	played := scenarios
	if late {
		played = slices.DeleteFunc(slices.Clone(played), func(s scenario) bool { return !s.lastLate })
	}
	if twoReplicas {
		c.replicas, played = 2, twoReplicaScenarios
	}
	defer func() {
		err = errors.Join(err, c.close())
		if err != nil && c.started && ctx.Err() == nil {
			err = fmt.Errorf("%w\nthe brokers' logs are in %s", err, dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()
	if err := c.open(ctx, binary, dir); err != nil {
		return err
	}
	h := &history{}
	for i := range rounds {
		fmt.Printf("round %d: ", i+1)
		found, err := c.round(ctx, h, played[i%len(played)])
		if err := errors.Join(found.err(), err); err != nil {
			return err
		}
	}
	fmt.Println(c.waits)
	fmt.Print("control: ")
	found, err := c.round(ctx, h, control)
	if err != nil {
		return fmt.Errorf("control: %w", err)
	}
	for k := range kinds {
		if found.lost[k] == 0 {
			return fmt.Errorf("the control's disks lost flushed writes, and the check found no loss of %s", k)
		}
	}
	fmt.Printf("  detected as lost, on any replica: %s\n", found.lost)
	return nil
}

// round runs one scenario under load, and checks everything that was acknowledged since the first round.
func (c *cluster) round(ctx context.Context, h *history, s scenario) (*findings, error) {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	began, found := time.Now(), &findings{}
	fmt.Println(s.name)
	l := startLoad(ctx, c.Brokers(), h)
	err := c.play(ctx, s, l)
	if err != nil {
		cancel()
	}
	if err := errors.Join(err, l.wait()); err != nil {
		return found, err
	}
	if err := c.check(ctx, h, found); err != nil {
		return found, err
	}
	fmt.Printf("  compared: %s; %.0f s\n", h.counts(), time.Since(began).Seconds())
	return found, nil
}

// retry calls f until it succeeds or the context ends.
func retry(ctx context.Context, what string, f func() error) error {
	err := ctxtime.Poll(ctx, 50*time.Millisecond, func() (bool, error) {
		err := f()
		return err == nil, err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}
