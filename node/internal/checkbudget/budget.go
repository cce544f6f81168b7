package checkbudget

import (
	"errors"
	"time"

	"millrace/node/host"
)

const (
	// A batch may take baseSteps, which suffice for any one record, and stepsPerByte for each byte of its records. The
	// costliest example of SchemaStore takes 9, and an array of codes from a oneOf of 500 takes over 100.
	baseSteps    = 2_000_000
	stepsPerByte = 256
	// stepTime estimates a step. One may take maxStepTime before the rest counts against timeLimit.
	stepTime    = 32 * time.Nanosecond
	maxStepTime = 8 * stepTime
	// A batch is ordinary up to ordinaryTime, and timePerByte for each byte.
	ordinaryTime = 5 * time.Millisecond
	timePerByte  = 128 * time.Nanosecond
	// timeLimit takes the place of ordinaryTime in the limit on what steps do not measure, such as patterns. It is
	// long, so that load does not decide a result.
	timeLimit = 5 * time.Second

	// clockInterval is the estimated time between two looks at the clock, and pauseInterval the real time after which
	// other tasks run.
	clockInterval = 200 * time.Microsecond
	pauseInterval = time.Millisecond

	// freeParses is how many schemas a batch may parse without a charge: those of its keys and values, in two versions.
	freeParses       = 4
	parseTimePerByte = 2 * time.Microsecond
)

// The reasons why a validation ends early.
var (
	ErrExhausted = errors.New("the batch is too expensive to validate: its schema applies too many subschemas, " +
		"patterns or empty values to these records; simplify the schema, or send smaller batches")
	ErrAbandoned = errors.New("the connection ends")
	errCostly    = errors.New("the batch needs a slot for costly batches")
)

// Budget is that of one batch at a time. It belongs to one task, which uses it for a connection's batches to a topic.
type Budget struct {
	// wasCostly makes the next batch begin in a slot for costly ones.
	wasCostly bool
	attempt
}

// attempt is one pass over a batch.
type attempt struct {
	scheduler *Scheduler
	abandoned func(costly bool) bool
	// inCostlySlot is where the attempt runs, and costly what it has turned out to be.
	inCostlySlot, costly bool

	bytes, steps int64
	parses       int
	// estimate is the time that the work so far should take. The clock is read when it reaches nextLook.
	estimate, nextLook time.Duration
	// began is the time of the first record, moved by the pauses. resumed is the end of the last pause.
	began, resumed host.Instant
	paused         time.Duration
	err            error
}

// Err returns why the validation has to end, or nil.
func (b *Budget) Err() error { return b.err }

// AddRecord raises the budget for a record of some bytes. It returns false if the validation has to end.
func (b *Budget) AddRecord(bytes int) bool {
	const recordOverhead = 8
	if b.bytes == 0 {
		b.began = b.scheduler.host.Clock.Now()
		b.resumed = b.began
	}
	b.bytes += int64(bytes) + recordOverhead
	return b.Spend(1, bytes)
}

// Spend charges steps, and other work in nanoseconds. It returns false if the validation has to end.
func (b *Budget) Spend(steps, work int) bool {
	b.steps += int64(steps)
	b.estimate += time.Duration(steps)*stepTime + time.Duration(work)
	if b.estimate >= b.nextLook && b.err == nil {
		b.nextLook = b.estimate + clockInterval
		b.err = b.look()
	}
	return b.err == nil
}

// Parse charges a function that parses a schema of some bytes, or finds it in a cache.
func (b *Budget) Parse(bytes int, parse func()) {
	b.parses++
	if b.parses <= freeParses {
		b.uncharged(parse)
		return
	}
	parse()
	b.estimate += time.Duration(bytes) * parseTimePerByte
	b.Spend(0, 0)
}

func (b *Budget) uncharged(f func()) time.Duration {
	clock := b.scheduler.host.Clock
	before := clock.Now()
	f()
	b.resumed = clock.Now()
	took := b.resumed.Sub(before)
	b.began = b.began.Add(took)
	return took
}

// look judges the attempt, and lets other tasks run. The estimate for a pattern can be a hundred times too high, and
// the clock also counts the time of other processes, so a batch is costly only by both.
func (b *Budget) look() error {
	now := b.scheduler.host.Clock.Now()
	allowed, used := time.Duration(b.bytes)*timePerByte, now.Sub(b.began)
	b.costly = min(b.estimate, used) > allowed+ordinaryTime
	overdue := used > allowed+time.Duration(b.steps)*maxStepTime+timeLimit
	switch {
	case b.steps > baseSteps+stepsPerByte*b.bytes, b.costly && overdue:
		b.costly = true
		return ErrExhausted
	case b.costly && !b.inCostlySlot:
		return errCostly
	case now.Sub(b.resumed) < pauseInterval:
		return nil
	case b.abandoned(b.inCostlySlot):
		return ErrAbandoned
	}
	b.paused += b.uncharged(func() { b.scheduler.pause(b.inCostlySlot) })
	return nil
}
