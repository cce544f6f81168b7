package coordinator

import "millrace/internal/base/loglimit"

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
		t.kind.Budget.Add(bytes - t.charged)
		t.charged = bytes
	}
}

// exceedsBudget reports whether a request must be refused for lack of memory.
func (t *task[Q, A]) exceedsBudget(request Q) bool {
	return t.kind.Budget.Used() >= 1 && t.machine.(Sized[Q]).Creates(request)
}

// logRefusal explains a refusal for lack of memory, because clients report only that the coordinator is loading.
func (k *Kind[Q, A]) logRefusal(log *loglimit.Log) {
	log.Warn("a coordinator refuses new state at its memory limit; see `millrace cluster health`",
		"coordinator", k.Name, "limit", k.Budget.Limit())
}
