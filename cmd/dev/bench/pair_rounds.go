//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

const (
	// settled is the pause before a round, in which the brokers delete the last round's topic.
	settled = 1500 * time.Millisecond
	// calm is the further pause before a latency load, in which the device discards the deleted blocks.
	calm = 15 * time.Second
)

// runner runs the rounds of one load on one side.
type runner struct {
	side    *side
	load    load
	measure func() (result, error)
	// keepsTopic is set if all rounds use the load's topic, and not one of their own.
	keepsTopic bool
}

func (r runner) round(phase string) (result, error) {
	got, err := r.measure()
	if err != nil {
		return got, fmt.Errorf("%s: %w", r.side.name, err)
	}
	if got.Failed > 0 {
		return got, fmt.Errorf("%s: %d records were not acknowledged", r.side.name, got.Failed)
	}
	progress("%s, %s, %s: %s", r.load.topic, phase, r.side.name, got.summary())
	return got, nil
}

// compare warms both sides up with a load, and measures them in turns.
func (p *pair) compare(ctx context.Context, pl pairLoad) (err error) {
	clients, closeClients := context.WithTimeout(ctx, time.Hour)
	defer closeClients()
	var runners [2]runner
	for i, s := range p.sides {
		if runners[i], err = p.newRunner(clients, s, pl); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		if err := p.warmUp(runners[i]); err != nil {
			return err
		}
	}
	results, err := p.inTurns(runners)
	if err != nil {
		return err
	}
	closeClients()
	for i, r := range runners {
		r.side.results[pl.name] = results[i]
		if !r.keepsTopic {
			continue
		}
		if err := r.load.deleteTopic(ctx, r.load.topic); err != nil {
			return err
		}
	}
	return nil
}

// inTurns returns each side's measured rounds. A warm-up can end by chance, so while Kafka is faster in these rounds
// than in its warm-up, the oldest of them becomes part of that, and another follows.
func (p *pair) inTurns(runners [2]runner) (results [2][]result, err error) {
	for round := 0; len(results[0]) < p.rounds; round++ {
		for turn := range runners {
			i := (round + turn) % len(runners)
			got, err := runners[i].round(fmt.Sprint("round ", round+1))
			if err != nil {
				return results, err
			}
			results[i] = append(results[i], got)
		}
		for i, r := range runners {
			w := r.side.warmUps[r.load.topic]
			if w == nil || len(results[i]) < p.rounds || !w.exceededBy(medianOf(results[i], result.throughput)) {
				continue
			}
			w.rates = append(w.rates, results[i][0].throughput())
			results = [2][]result{results[0][1:], results[1][1:]}
		}
	}
	return results, nil
}

// newRunner prepares a load. Its clients last until ctx ends.
func (p *pair) newRunner(ctx context.Context, s *side, pl pairLoad) (r runner, err error) {
	l := defaults("produce")
	pl.load(&l)
	l.topic = pl.name
	l.records = int64(float64(l.records) * p.scale)
	l.duration = time.Duration(float64(l.duration) * p.scale)
	s.aim(&l)
	if p.tls != nil {
		p.tls.aim(&l, s.nodes())
	}
	r = runner{side: s, load: l, keepsTopic: l.kind == "service" || l.kind == "consume"}
	switch l.kind {
	case "service":
		r.measure, err = l.openService(ctx)
	case "consume":
		r.measure = func() (result, error) { return l.run(ctx) }
		if err = l.createTopic(ctx, l.topic); err == nil {
			err = l.fill(ctx)
		}
	default:
		rounds := 0
		r.measure = func() (result, error) {
			rounds++
			l.topic = fmt.Sprintf("%s-%d", pl.name, rounds)
			return p.onOwnTopic(ctx, l, p.steadyRate(pl))
		}
	}
	return r, err
}

// onOwnTopic runs one round after all dirty pages are written, and deletes its topic.
func (p *pair) onOwnTopic(ctx context.Context, l load, steadyRate float64) (r result, err error) {
	if l.kind == "requests" {
		err = l.onNewTopic(ctx, func() (err error) {
			if err := p.touchMemory(); err != nil {
				return err
			}
			r, err = l.requests(ctx)
			return err
		})
		return r, err
	}
	time.Sleep(settled)
	syncDisks()
	if l.kind == "latency" {
		time.Sleep(time.Duration(float64(calm) * p.scale))
		syncDisks()
	}
	if err := p.touchMemory(); err != nil {
		return r, err
	}
	if l.kind == "latency" {
		r, err = besideDisk(ctx, l, p.dir)
	} else {
		r, err = l.withSteady(ctx, steadyRate, p.steady)
	}
	if err != nil || l.kind == "connect" {
		return r, err
	}
	return r, l.deleteTopic(ctx, l.topic)
}

// touchMemory applies --warm. The load must follow at once, because the host reclaims free pages within seconds.
func (p *pair) touchMemory() error {
	if p.warm <= 0 {
		return nil
	}
	cost, err := warmMemory(p.warm)
	if err == nil {
		progress("memory: %.2f CPU-s/GB", cost)
	}
	return err
}

// steadyRate is a rate that both sides take easily. Three brokers on the same cores take a fifth of that of one.
func (p *pair) steadyRate(pl pairLoad) float64 {
	if p.nodes > 1 {
		return pl.steady / 5
	}
	return pl.steady
}
