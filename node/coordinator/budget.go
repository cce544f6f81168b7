package coordinator

import "millrace/node/host"

// Budget limits the memory of a broker's coordinators of one kind. It never removes state, and a new coordinator loads
// all of its partition. Any task may use it.
type Budget struct {
	limit int64
	used  *host.Counter
}

// NewBudget returns a budget of so many bytes. For 0 it returns nil, which is unlimited.
func NewBudget(t host.Tasks, bytes int64) *Budget {
	if bytes <= 0 {
		return nil
	}
	return &Budget{bytes, host.NewCounter(t)}
}

// Used returns the fraction of the budget that is in use.
func (b *Budget) Used() float64 {
	if b == nil {
		return 0
	}
	return float64(b.used.Peek()) / float64(b.limit)
}

// Sized is the interface of a Machine whose Kind has a Budget.
type Sized[Q any] interface {
	// StateBytes estimates the machine's memory, in amortized constant time.
	StateBytes() int64
	// Creates reports whether a request would add a group or a transactional id.
	Creates(request Q) bool
}

// charge brings the budget up to date with the machine, which counts only while it leads.
func (t *task[Q, A]) charge(leading bool) {
	if t.kind.Budget == nil {
		return
	}
	var bytes int64
	if leading {
		bytes = t.machine.(Sized[Q]).StateBytes()
	}
	if bytes != t.charged {
		t.kind.Budget.used.Add(bytes - t.charged)
		t.charged = bytes
	}
}

// exceedsBudget reports whether a request must be refused for lack of memory.
func (t *task[Q, A]) exceedsBudget(request Q) bool {
	return t.kind.Budget.Used() >= 1 && t.machine.(Sized[Q]).Creates(request)
}
