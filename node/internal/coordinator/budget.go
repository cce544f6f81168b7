package coordinator

import (
	"maps"
	"slices"
)

// Sized is the interface of a Machine whose Kind has a Budget.
type Sized[Q any] interface {
	// TakeCharges returns by how much the estimated memory of each principal's state has changed since the last call.
	// State whose creator is unknown belongs to "".
	TakeCharges() map[string]int64
	// Creates reports whether a client's request would add a group or a transactional id, and for which principal.
	Creates(request Q) (principal string, creates bool)
}

// Growing is an optional interface of a Sized machine.
type Growing[Q any] interface {
	// Enlarges reports whether a client's request would add to existing state, and which principal holds that.
	Enlarges(request Q) (principal string, enlarges bool)
}

// charge brings the budget up to date with the machine, which counts only while it leads.
func (t *task[Q, A]) charge() {
	if t.kind.Budget == nil {
		return
	}
	changes := t.machine.(Sized[Q]).TakeCharges()
	if len(changes) == 0 {
		return
	}
	for _, principal := range slices.Sorted(maps.Keys(changes)) {
		t.kind.Budget.Add(principal, changes[principal])
		t.charged[principal] += changes[principal]
		if t.charged[principal] == 0 {
			delete(t.charged, principal)
		}
	}
}

// release takes a machine that no longer leads out of the budget.
func (t *task[Q, A]) release() {
	for _, principal := range slices.Sorted(maps.Keys(t.charged)) {
		t.kind.Budget.Add(principal, -t.charged[principal])
	}
	clear(t.charged)
}

// refusedPrincipal reports whether a request must be refused for lack of memory, and whose state is too large.
func (t *task[Q, A]) refusedPrincipal(request Q) (principal string, refused bool) {
	budget := t.kind.Budget
	t.charge()
	if budget.Used() < 1 {
		return "", false
	}
	if principal, creates := t.machine.(Sized[Q]).Creates(request); creates {
		return principal, budget.RefusesNew(principal)
	}
	if machine, grows := t.machine.(Growing[Q]); grows {
		principal, enlarges := machine.Enlarges(request)
		return principal, enlarges && budget.RefusesGrowth(principal)
	}
	return "", false
}

// exceedsBudget reports whether a request must be refused for lack of memory. It logs the reason, because most clients
// report only that the coordinator is loading.
func (t *task[Q, A]) exceedsBudget(request Q) bool {
	principal, refused := t.refusedPrincipal(request)
	if refused {
		budget := t.kind.Budget
		t.limited.Warn("a coordinator refuses new state at its memory limit; see `millrace cluster health`",
			"coordinator", t.kind.Name, "limit", budget.Limit(), "principal", principal,
			"usage", budget.DescribeLargest())
	}
	return refused
}
