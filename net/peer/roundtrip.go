package peer

import (
	"errors"
	"slices"
	"time"

	"millrace/node/host"
)

const (
	// callEcho is a call that the links answer themselves. A release that does not know it answers with an error, which takes as long.
	callEcho = 0
	// measureEvery is the time between two samples while the round trip is steady. A sample that is off by more than steadyWithin is
	// followed by the next one at once.
	measureEvery = time.Second
	steadyWithin = 50 * time.Millisecond
	// longestRoundTrip bounds the estimate, and so every timeout that is derived from it.
	longestRoundTrip = time.Second
)

// roundTrip is the estimate for the peer, 0 before it is known.
func (p *peer) roundTrip() time.Duration { return time.Duration(p.measured.Load()) }

// measure is the task that estimates the round trip to a peer: the median of the last three calls, so that one pause does not count. A
// call passes both nodes' schedulers, so starved processors count as distance.
func (l *Links) measure(p *peer) {
	var samples [3]time.Duration
	for n := 0; !p.dismissed(); {
		if p.up.Load() == 0 {
			p.measuring.Wait()
			continue
		}
		began := l.host.Clock.Now()
		answer, err := p.streams[streamControl].call(callEcho, nil, began.Add(4*longestRoundTrip))
		if err == nil {
			answer.Release()
		} else if errors.Is(err, ErrLate) && p.up.Load() != 0 { // the peer is heard, and does not hear this node
			l.events.Post(rerouted{p})
		}
		if err == nil || errors.Is(err, ErrServed) || errors.Is(err, ErrBusy) {
			sample, was := min(l.host.Clock.Now().Sub(began), longestRoundTrip), p.roundTrip()
			samples[n%len(samples)] = sample
			n++
			sorted := samples
			slices.Sort(sorted[:])
			estimate := sorted[1]
			p.measured.Add(int64(estimate - was))
			l.options.Measured(p.node, estimate)
			if (sample - estimate).Abs() > max(steadyWithin, estimate/2) {
				continue
			}
		}
		p.measuring.WaitUntil(l.Align(l.host.Clock.Now().Add(p.link.Peek().local.paced(measureEvery))))
	}
}

// Echo returns after a round trip to a node, beside the votes and heartbeats.
func (l *Links) Echo(node int32, deadline host.Instant) error {
	response, err := l.Call(node, callEcho, nil, deadline)
	if err == nil {
		response.Release()
	}
	return err
}
