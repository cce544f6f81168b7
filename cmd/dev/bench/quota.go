package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/cmd/internal/broker"
)

// quotaEntry is an entry that bounds clients: for one user or client id, or for all that have none of their own.
type quotaEntry struct {
	name string
	// The parts of the entity; see quotaPart.
	user, clientID quotaPart
}

type quotaPart int

const (
	notNamed quotaPart = iota
	byName
	byDefault
)

// quotaEntries are in an order in which no user follows himself: what he used would still count.
var quotaEntries = []quotaEntry{
	{"client id", notNamed, byName},
	{"user", byName, notNamed},
	{"default client id", notNamed, byDefault},
	{"user and client id", byName, byName},
	{"default user", byDefault, notNamed},
	{"default user and client id", byDefault, byDefault},
}

// anonymous is who clients are that do not log in.
const anonymous = "ANONYMOUS"

// entity is the entry's for a client.
func (e quotaEntry) entity(clientID string) (all kadm.ClientQuotaEntity) {
	for _, p := range []struct {
		kind, name string
		part       quotaPart
	}{{"user", anonymous, e.user}, {"client-id", clientID, e.clientID}} {
		switch p.part {
		case byName:
			all = append(all, kadm.ClientQuotaEntityComponent{Type: p.kind, Name: &p.name})
		case byDefault:
			all = append(all, kadm.ClientQuotaEntityComponent{Type: p.kind})
		}
	}
	return all
}

// quotaRun is what clients do under quotas on both brokers at the same time.
type quotaRun struct {
	sides    [2]*broker.Broker
	rates    []float64
	duration time.Duration
	// apart is by how many seconds' worth the two may differ at any time.
	apart float64
	worst float64
}

// runQuota gives clients the same quotas on Millrace and on Kafka, lets them produce and fetch as fast as they can, and
// compares what has passed at any time. It fails when the two are too far apart.
func runQuota(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("quota", flag.ExitOnError)
	ours := flags.String("broker", broker.MillraceLine("build/millrace"), "a command line with {data} and {listen}")
	theirs := flags.String("other", "kafka", "broker to compare with, in the same form")
	rates := flags.String("rates", "50000,500000", "bytes a second that clients may produce, and fetch")
	only := flags.String("entry", "", "test only this kind of quota entity")
	dir := flags.String("dir", os.TempDir(), "directory for the brokers' data")
	r := quotaRun{}
	flags.DurationVar(&r.duration, "duration", 25*time.Second, "duration of the run for each kind of quota entity")
	flags.Float64Var(&r.apart, "apart", 3, "fail if the brokers differ by more than this many seconds' worth of quota")
	flags.Parse(args) //nolint:errcheck // it exits
	for text := range strings.SplitSeq(*rates, ",") {
		rate, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return fmt.Errorf("-rates: %w", err)
		}
		r.rates = append(r.rates, rate)
	}
	for i, what := range []string{*ours, *theirs} {
		b, end, err := startAlone(ctx, what, *dir)
		if err != nil {
			return err
		}
		defer end()
		r.sides[i] = b
		if err := prepareQuota(ctx, b.Listen, r.rates); err != nil {
			return fmt.Errorf("%s: %w", b.Name, err)
		}
	}
	fmt.Printf("times the quota that passed, pauses and the longest one in ms: %s / %s\n", r.sides[0].Name, r.sides[1].Name)
	for _, e := range quotaEntries {
		if *only == "" || *only == e.name {
			if err := r.compare(ctx, e); err != nil {
				return fmt.Errorf("quotas by %s: %w", e.name, err)
			}
		}
	}
	if r.worst > r.apart {
		return fmt.Errorf("one was ahead of the other by %.1f seconds' worth", r.worst)
	}
	return nil
}

// compare runs the clients of one kind of entry. An entry without a client id in it has room for one rate only.
func (r *quotaRun) compare(ctx context.Context, e quotaEntry) error {
	rates := r.rates
	if e.clientID != byName {
		rates = rates[len(rates)/2:][:1]
	}
	var clients [2][]*quotaClient
	for side, b := range r.sides {
		for _, rate := range rates {
			id := fmt.Sprintf("%s %.0f", e.name, rate)
			for _, fetches := range []bool{false, true} {
				clients[side] = append(clients[side], &quotaClient{addr: b.Listen, id: id, rate: rate, fetches: fetches})
			}
			if err := setQuota(ctx, b.Listen, e.entity(id), rate); err != nil {
				return fmt.Errorf("%s: %w", b.Name, err)
			}
		}
	}
	time.Sleep(time.Second) // Kafka takes a moment
	var all sync.WaitGroup
	for _, c := range slices.Concat(clients[0], clients[1]) {
		all.Go(func() { c.err = c.run(ctx, r.duration) })
	}
	all.Wait()
	for i, ours := range clients[0] {
		theirs := clients[1][i]
		for side, c := range []*quotaClient{ours, theirs} {
			if c.err != nil {
				return fmt.Errorf("%s: %w", r.sides[side].Name, c.err)
			}
		}
		apart, at := ours.apart(theirs)
		r.worst = max(r.worst, apart)
		fmt.Printf("%-27s %8.0f B/s  %-8s %5.2f / %5.2f   %4d / %4d   %5d / %5d   apart by %.1f s after %.0f s\n", e.name, ours.rate, ours.what(),
			ours.passed(r.duration)/r.duration.Seconds(), theirs.passed(r.duration)/r.duration.Seconds(),
			ours.pauses, theirs.pauses, ours.longest, theirs.longest, apart, at.Seconds())
		fmt.Printf("    in each second: %s\n    %14s: %s\n", ours.shape(r.duration), r.sides[1].Name, theirs.shape(r.duration))
	}
	for side, b := range r.sides {
		for _, c := range clients[side] {
			if err := setQuota(ctx, b.Listen, e.entity(c.id), 0); err != nil {
				return fmt.Errorf("%s: %w", b.Name, err)
			}
		}
	}
	return nil
}
