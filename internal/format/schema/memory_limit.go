package schema

import (
	"fmt"
	"math"
	"sync"
	"sync/atomic"
)

// minMemory is the memory limit below which budgets shrink no further, as those of a broker do.
const minMemory = 64 << 20

// brokers has the memory limits of the brokers that run in this process, which share its budgets.
var brokers struct {
	sync.Mutex
	limitedBytes int64
	unlimited    int
	// limit is the sum of the limits, or 0 if there is no broker, or one without a limit.
	limit atomic.Int64
}

// AddBroker sizes the budgets by a broker's memory limit, until remove is called. A limit of 0 or less means none.
func AddBroker(memory int64) (remove func()) {
	change := func(sign int) {
		brokers.Lock()
		defer brokers.Unlock()
		if memory > 0 {
			brokers.limitedBytes += int64(sign) * max(memory, minMemory)
		} else {
			brokers.unlimited += sign
		}
		if brokers.unlimited > 0 {
			brokers.limit.Store(0)
		} else {
			brokers.limit.Store(brokers.limitedBytes)
		}
	}
	change(1)
	return sync.OnceFunc(func() { change(-1) })
}

// MemoryLimited reports whether the process runs brokers under a memory limit.
func MemoryLimited() bool { return brokers.limit.Load() > 0 }

// MemoryShare returns a fraction of the memory limit. It is math.MaxInt32 at most, and without a limit.
func MemoryShare(divisor int64) int {
	if limit := brokers.limit.Load(); limit > 0 {
		return int(min(limit/divisor, math.MaxInt32))
	}
	return math.MaxInt32
}

// MaxConverted returns the limit on the result of one conversion. A response holds several copies of it.
func MaxConverted() int { return MemoryShare(conversions.divisor) }

// ConversionTooLarge returns the error for a result above MaxConverted.
func ConversionTooLarge() error {
	return fmt.Errorf("the value is too large to convert: it takes more than the %d MiB that the broker's "+
		"memory limit allows", MaxConverted()>>20)
}

// FitsAsStrings reports whether some data stays within MaxConverted as JSON strings that are safe in HTML. One byte can
// take six there.
func FitsAsStrings(parts ...[]byte) bool {
	left := int64(MaxConverted())
	for _, data := range parts {
		left -= int64(len(data))
		if !MemoryLimited() || len(data) < freeBytes/escapeBytes {
			continue
		}
		for _, c := range data {
			if c < ' ' || c == '<' || c == '>' || c == '&' {
				left -= int64(escapeBytes - 1)
			}
		}
	}
	return left >= 0
}
