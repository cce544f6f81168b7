package admin

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/internal/base/human"
)

// Transfer is the progress of copying data to new replicas.
type Transfer struct {
	// Total is the bytes to copy, to all new replicas together, and Left those still missing.
	Total int64 `json:"total"`
	Left  int64 `json:"left"`
	// SizeUnknown is set if Total and Left omit a partition, because no broker with its records has responded.
	SizeUnknown bool `json:"sizeUnknown,omitempty"`
	// BytesPerSecond and SecondsLeft are 0 if no progress was observed.
	BytesPerSecond int64 `json:"bytesPerSecond"`
	SecondsLeft    int64 `json:"secondsLeft"`
}

// setRate sets the rate and the remaining time from the bytes copied in a period.
func (t *Transfer) setRate(copied int64, period time.Duration) {
	if copied > 0 && period > 0 {
		rate := float64(copied) / period.Seconds()
		t.BytesPerSecond, t.SecondsLeft = int64(math.Ceil(rate)), int64(math.Ceil(float64(t.Left)/rate))
	}
}

// Copied formats the bytes that have arrived: "1.5 MB of 3.0 MB".
func (t Transfer) Copied() string {
	switch {
	case !t.SizeUnknown:
		return human.Bytes(t.Total-t.Left) + " of " + human.Bytes(t.Total)
	case t.Total == 0:
		return "unknown"
	}
	return human.Bytes(t.Total-t.Left) + " of at least " + human.Bytes(t.Total)
}

func (t *Transfer) add(other Transfer) {
	t.Total, t.Left, t.SizeUnknown = t.Total+other.Total, t.Left+other.Left, t.SizeUnknown || other.SizeUnknown
}

// Pace formats the rate and the remaining time, or returns dashes if they are unknown.
func (t Transfer) Pace() (rate, timeLeft string) {
	if t.BytesPerSecond == 0 {
		return "-", "-"
	}
	return human.Bytes(t.BytesPerSecond) + "/s", (time.Duration(min(t.SecondsLeft, math.MaxInt32)) * time.Second).String()
}

// Summary describes the progress in one line.
func (t Transfer) Summary() string {
	if t.SizeUnknown && t.Total == 0 {
		return "size unknown, since no broker with the records responds"
	}
	if t.BytesPerSecond == 0 {
		return t.Copied() + " copied"
	}
	rate, left := t.Pace()
	return fmt.Sprintf("%s copied, %s, about %s left", t.Copied(), rate, left)
}

// Meter derives the overall progress from successive measurements of reassignments. The zero value is ready for use.
type Meter struct {
	last map[TopicPartition]Transfer
	// finished is the Total of the reassignments that have ended, and copied the sum of all decreases of Left.
	finished, copied int64
	samples          []sample
}

type sample struct {
	at     time.Time
	copied int64
}

// meterWindow is the number of measurements over which a Meter averages the rate.
const meterWindow = 15

// Add takes a measurement of the reassignments in progress, and returns their progress together with those that have ended.
func (m *Meter) Add(now time.Time, moves []Reassignment) Transfer {
	var all Transfer
	current := map[TopicPartition]Transfer{}
	for i := range moves {
		current[moves[i].TopicPartition()] = moves[i].Transfer
		all.add(moves[i].Transfer)
	}
	for p, was := range m.last {
		is, running := current[p]
		m.copied += max(was.Left-is.Left, 0)
		if !running {
			m.finished += was.Total
		}
	}
	m.last, m.samples = current, append(m.samples[max(len(m.samples)-meterWindow, 0):], sample{now, m.copied})
	all.Total += m.finished
	if !anyBlocked(moves) {
		all.setRate(m.copied-m.samples[0].copied, now.Sub(m.samples[0].at))
	}
	return all
}

// Brokers copy in pieces of up to a batch, so a rate needs enough bytes or enough time.
const (
	sampleInterval = time.Second
	sampleBytes    = 8 << 20
	samplesMax     = 3
)

// MeasureRates is MeasureProgress, but also observes for a few seconds how fast the data arrives. It returns the overall progress.
func (k Client) MeasureRates(ctx context.Context, moves []Reassignment) (all Transfer) {
	k.MeasureProgress(ctx, moves)
	for i := range moves {
		all.add(moves[i].Transfer)
	}
	began, later, copied := time.Now(), slices.Clone(moves), int64(0)
	for n := 0; n < samplesMax && copied < min(all.Left, sampleBytes); n++ {
		if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*sampleInterval {
			break
		}
		select {
		case <-ctx.Done():
			return all
		case <-time.After(sampleInterval):
		}
		k.MeasureProgress(ctx, later)
		copied = compareSamples(moves, later, time.Since(began))
		if !anyBlocked(moves) {
			all.setRate(copied, time.Since(began))
		}
	}
	return all
}

// compareSamples updates reassignments from a later measurement of them, and returns the bytes copied in between. One
// that waits for a broker gets no rate, although its other new replicas may be copying.
func compareSamples(moves, later []Reassignment, period time.Duration) (copied int64) {
	for i := range moves {
		m := &moves[i]
		m.Decided = m.Decided || later[i].Decided
		if !m.blocked() {
			m.setRate(m.Left-later[i].Left, period)
		}
		copied += max(m.Left-later[i].Left, 0)
	}
	return copied
}

func anyBlocked(moves []Reassignment) bool {
	return slices.ContainsFunc(moves, func(m Reassignment) bool { return m.blocked() })
}
