package schema

import "sync/atomic"

const (
	// requestSteps suffice for any one record, with the search for its reasons.
	requestSteps = 5_000_000
	// requestStepsPerByte leaves room for codes from a long oneOf, which take over 100.
	requestStepsPerByte = 512
)

// RequestBudget limits the steps of all validations of one HTTP request or stream, as a batch's budget does on
// produce. Each record adds to it by its size. The zero value is full, and it is safe for concurrent use.
type RequestBudget struct{ spent atomic.Int64 }

// Available returns the steps that a record of some bytes may take.
func (b *RequestBudget) Available(bytes int) int {
	return int(min(max(requestSteps-b.spent.Load(), 0)+credit(bytes), requestSteps))
}

// Settle charges the steps that a record has taken.
func (b *RequestBudget) Settle(bytes, steps int) {
	for {
		old := b.spent.Load()
		spent := min(max(old+int64(steps)-credit(bytes), 0), requestSteps)
		if spent == old || b.spent.CompareAndSwap(old, spent) {
			return
		}
	}
}

func credit(bytes int) int64 {
	const recordOverhead = 8
	return requestStepsPerByte * (int64(bytes) + recordOverhead)
}

// Limit returns a schema, which may be nil, with its validations charged to the budget. Only a JSON Schema validates
// while it converts.
func (b *RequestBudget) Limit(s Schema) Schema {
	if limited, ok := s.(interface{ OnBudget(*RequestBudget) Schema }); ok {
		return limited.OnBudget(b)
	}
	return s
}
