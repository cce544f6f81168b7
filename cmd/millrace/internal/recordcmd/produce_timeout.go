package recordcmd

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// clientGrace lets the client time a record out by itself first: its error names the last cause.
const clientGrace = 250 * time.Millisecond

// answeredAlready stands for the time of a record that has been answered.
const answeredAlready = time.Duration(-1)

// outstanding holds when each unanswered record was handed to the client, in the order of their lines.
type outstanding struct {
	// began is the start of the run. The times count from it, so that the garbage collector need not scan them.
	began time.Time
	// since[0] belongs to the line after answered, and is never answeredAlready.
	since    []time.Duration
	answered int
}

func (o *outstanding) answer(line int) {
	o.since[line-1-o.answered] = answeredAlready
	for len(o.since) > 0 && o.since[0] == answeredAlready {
		o.since, o.answered = o.since[1:], o.answered+1
	}
}

// begin counts the record of the next line as outstanding; false means that it must not be sent any more.
func (t *tally) begin(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended || t.first != nil {
		return false
	}
	t.open.Add(1)
	t.waiting.since = append(t.waiting.since, now.Sub(t.waiting.began))
	return true
}

// expire ends the run if the oldest record has waited for the timeout, or one has failed and none waits. Otherwise it returns
// when to look again.
func (t *tally) expire(timeout time.Duration) (left time.Duration, ended bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting.since) == 0 {
		t.ended = t.first != nil
		return min(timeout, time.Second), t.ended
	}
	if left = timeout - time.Since(t.waiting.began.Add(t.waiting.since[0])); left > 0 {
		return min(left, time.Second), false
	}
	t.ended, t.expired = true, true
	if t.first == nil {
		t.first = kgo.ErrRecordTimeout
	}
	return 0, true
}

// await returns the result of sending, or nil once expire has ended the run. The client does not enforce its own
// delivery timeout on a request in flight, nor on an idempotent batch whose outcome it does not know.
func (t *tally) await(sent <-chan error, timeout time.Duration) error {
	timeout = max(timeout, timeout+clientGrace) // the sum may overflow
	timer := time.NewTimer(min(timeout, time.Second))
	defer timer.Stop()
	for {
		select {
		case err := <-sent:
			return err
		case <-timer.C:
		}
		left, ended := t.expire(timeout)
		if ended {
			return nil
		}
		timer.Reset(left)
	}
}
