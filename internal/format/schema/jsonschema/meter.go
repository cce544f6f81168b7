package jsonschema

import (
	"errors"
	"fmt"
	"time"

	"millrace/internal/format/schema"
)

// workPerCheck is how much work is done between looks at the clock, in steps or bytes.
const workPerCheck = 16 << 10

var errTooComplex = errors.New("the record is too expensive to validate: " +
	"the schema applies too many subschemas or patterns to its values")

// meter limits one validation or match. It unwinds the stack with a panic, so that no result of a keyword is mistaken
// for a mismatch, which "not" would turn into a match.
type meter struct {
	steps, work int
	limit       time.Duration
	// deadline is set at the first look at the clock, which most records never need.
	deadline time.Time
	// spend is the budget of the record's batch, or nil. unspent is the value of steps when it was last charged.
	spend   schema.Spend
	unspent int
}

// exhausted is the panic that ends a metered run.
type exhausted struct{ err error }

// run calls f with a budget.
func (m *meter) run(steps int, limit time.Duration, f func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case exhausted:
			err = p.err
		default:
			err = fmt.Errorf("the JSON Schema validator failed: %v", p)
		}
	}()
	*m = meter{steps: steps, limit: limit, spend: m.spend, unspent: steps}
	f()
	m.chargeBatch()
	return nil
}

// charge takes steps from the budget. Further work, such as reading a long string, counts only by its time.
func (m *meter) charge(steps, work int) {
	m.steps -= steps
	if m.work += steps + work; m.steps < 0 || m.work >= workPerCheck {
		m.checkBudget()
	}
}

// chargeBatch passes on what has been done since its last call.
func (m *meter) chargeBatch() {
	steps, work := m.unspent-m.steps, m.work
	m.unspent, m.work = m.steps, 0
	if m.spend != nil && !m.spend(steps, work) {
		panic(exhausted{schema.ErrInterrupted})
	}
}

func (m *meter) checkBudget() {
	m.chargeBatch()
	if m.deadline.IsZero() {
		m.deadline = time.Now().Add(m.limit)
	}
	if m.steps < 0 || time.Until(m.deadline) < 0 {
		panic(exhausted{errTooComplex})
	}
}
