package catalog

// budgetsDocument has, by prefix, the sizes at which namespaces were found near or at their budgets. It is metadata so
// that the verdicts outlast the controller that made them.
const budgetsDocument = "namespace-budgets"

// BudgetState is the verdict on a namespace's size.
type BudgetState int8

// The verdicts, from best to worst.
const (
	// BudgetFree is below 80% of the budget, or without one.
	BudgetFree BudgetState = iota
	// BudgetFilling is from 80% of the budget on.
	BudgetFilling
	// BudgetFull refuses the namespace's producers.
	BudgetFull
)

// StateAt returns the verdict on a size of the namespace.
func (n Namespace) StateAt(bytes int64) BudgetState {
	switch {
	case n.MaxBytes == 0 || bytes < n.MaxBytes-n.MaxBytes/5:
		return BudgetFree
	case bytes < n.MaxBytes:
		return BudgetFilling
	}
	return BudgetFull
}

// RecordedBytes returns the size of a namespace when its verdict last changed, or 0 if that was BudgetFree.
func (i *Image) RecordedBytes(n *Namespace) int64 { return i.budgets[n.Prefix] }

// BudgetOf returns the verdict in force. It is derived from the recorded size, so a raised budget applies at once.
func (i *Image) BudgetOf(n *Namespace) BudgetState { return n.StateAt(i.RecordedBytes(n)) }

// HasFullNamespace reports whether any namespace refuses producers.
func (i *Image) HasFullNamespace() bool {
	if len(i.budgets) == 0 {
		return false
	}
	for _, n := range i.Namespaces.All {
		if i.BudgetOf(n) == BudgetFull {
			return true
		}
	}
	return false
}

// FullNamespaceOf returns the namespace of a topic if that refuses producers, or nil.
func (i *Image) FullNamespaceOf(topic string) *Namespace {
	if len(i.budgets) == 0 {
		return nil
	}
	if n := i.NamespaceOf(topic); n != nil && i.BudgetOf(n) == BudgetFull {
		return n
	}
	return nil
}

// RecordBudgets returns the command that stores the verdicts on the namespaces' sizes, which are by prefix. changes is
// false if they are in force. The command fails once another has changed this image's verdicts, so a late one is
// harmless.
func (i *Image) RecordBudgets(sizes map[string]int64) (c Command, changes bool) {
	kept := map[string]int64{}
	for _, n := range i.Namespaces.All {
		state := n.StateAt(sizes[n.Prefix])
		if state != BudgetFree {
			kept[n.Prefix] = sizes[n.Prefix]
		}
		changes = changes || state != i.BudgetOf(n)
	}
	if !changes && len(kept) == len(i.budgets) {
		return nil, false
	}
	return NewDocument(budgetsDocument, i.Document(budgetsDocument, new(struct{})), kept), true
}
