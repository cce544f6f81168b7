package config

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Removal says which changes of a config's value can remove records: from a log, a table or the backups, or by ending the
// time in which deleted ones can be recovered. The zero value means that the definition does not say, which a test rejects.
type Removal int8

const (
	// Never is also right for a config that only decides how soon expired records go, such as segment.ms, or that only
	// permits a later request, such as millrace.deletion.protection.
	Never Removal = iota + 1
	// IfLowered is for a limit. A negative value means no limit.
	IfLowered
	// IfChanged is for a config of which any other value can remove records. The order of a list does not matter.
	IfChanged
	// IfDisabled is for a Boolean that keeps records while it is true.
	IfDisabled
)

// UnknownValue stands for a value that the brokers do not report. [Removal.By] assumes the worst of it.
const UnknownValue = "an unknown value"

// Possible reports whether any change can remove records.
func (r Removal) Possible() bool { return r > Never }

// By reports whether the change from one effective value to another can remove records.
func (r Removal) By(before, after string) bool {
	switch r {
	case IfLowered:
		return Lowers(before, after)
	case IfChanged:
		return !SameSet(before, after)
	case IfDisabled:
		return !strings.EqualFold(before, "false") && !strings.EqualFold(after, "true")
	}
	return false
}

// String completes the sentence "The config can remove records".
func (r Removal) String() string {
	return [...]string{"undeclared", "never", "if lowered", "if changed", "if disabled"}[r]
}

// Lowers reports whether a change lowers a limit, of which a negative one is none. It assumes the worst of a value that is not a number.
func Lowers(before, after string) bool {
	return parseLimit(after, 0) < parseLimit(before, math.MaxInt64)
}

// parseLimit returns a limit as a number that grows with what it keeps, or ifUnknown if the text is not a number.
func parseLimit(text string, ifUnknown int64) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	switch {
	case err != nil:
		return ifUnknown
	case n < 0:
		return math.MaxInt64
	}
	return n
}

// SameSet reports whether two values of a list config have the same elements, in any order.
func SameSet(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values(split(a))), slices.Sorted(slices.Values(split(b))))
}

// inheritRemovals gives each broker config that is the default of a topic or group config the Removes of that config.
func inheritRemovals(sorted []Key) []Key {
	for _, k := range slices.Concat(topicKeys, groupKeys) {
		for _, name := range k.BrokerNames() {
			if broker := find(sorted, name); broker != nil {
				broker.Removes = k.Removes
			}
		}
	}
	return sorted
}
