package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"millrace/internal/base/level"
)

// Kind is the type of a config's value, with the numbers that DescribeConfigs uses.
type Kind int8

// The kinds of values.
const (
	Boolean  Kind = 1
	String   Kind = 2
	Int      Kind = 3
	Short    Kind = 4
	Long     Kind = 5
	Double   Kind = 6
	List     Kind = 7
	Class    Kind = 8
	Password Kind = 9
)

// String returns Kafka's name for the type.
func (k Kind) String() string {
	names := [...]string{"UNKNOWN", "BOOLEAN", "STRING", "INT", "SHORT", "LONG", "DOUBLE", "LIST", "CLASS", "PASSWORD"}
	if k < 0 || int(k) >= len(names) {
		return names[0]
	}
	return names[k]
}

// Key is the definition of a config.
type Key struct {
	Name string
	Kind Kind
	// Removes says which changes of the value can remove records. It is required, except in a broker config that is the
	// default of a topic or group config, which takes it from that config.
	Removes Removal
	// Default is the default value, unless Null is set.
	Default string
	Null    bool
	// Brokers are the broker configs that a topic config falls back to, finest unit first.
	Brokers []fallback
	// Fixed marks a static broker config, which cannot be changed at runtime.
	Fixed bool
	// Since is the feature level from which the config may be set at runtime, because a broker of an older release
	// would ignore it. Zero means any level.
	Since level.Level
	// NotMirrored is the reason for which a mirror does not copy this topic config, or "".
	NotMirrored string
	// Doc describes the config in one or two sentences.
	Doc   string
	check check
	// anyCase says that Kafka takes the value in upper and lower case.
	anyCase bool
	// distinct says that a list with a repeated element is rejected.
	distinct bool
	// unlisted reports that the config is described only if set: it is internal in Kafka, or not Kafka's.
	unlisted bool
}

// Since returns the feature level that setting the named topic, group or broker config needs, or zero.
func Since(name string) level.Level {
	var since level.Level
	for _, k := range []*Key{TopicKey(name), GroupKey(name), BrokerKey(name), MetricsKey(name)} {
		if k != nil {
			since = max(since, k.Since)
		}
	}
	return since
}

// BrokerNames returns the broker configs that a topic or group config falls back to, finest unit first.
func (k *Key) BrokerNames() []string {
	var names []string
	for _, f := range k.Brokers {
		names = append(names, f.name)
	}
	return names
}

// fallback is a broker config behind a topic config, and the factor between their units.
type fallback struct {
	name   string
	factor int64
}

// Invalid is the error for a rejected value. Kafka clients display its text.
type Invalid struct {
	Name, Value, Why string
	// bare is set where Kafka's message consists of Why alone.
	bare bool
}

func (e *Invalid) Error() string {
	if e.bare {
		return e.Why
	}
	return fmt.Sprintf("Invalid value %s for configuration %s: %s", e.Value, e.Name, e.Why)
}

// Sensitive reports whether the value must never be disclosed: it is a password, or belongs to an unknown
// config.
func (k *Key) Sensitive() bool { return k.Kind == Password || k.Kind == 0 }

// Canonical validates a value and returns its stored form: trimmed, and for lists without spaces or
// duplicates.
func (k *Key) Canonical(value string) (string, error) {
	refuse := func(shown, why string) (string, error) { return "", &Invalid{Name: k.Name, Value: shown, Why: why} }
	trimmed := trim(value)
	switch k.Kind {
	case Boolean:
		switch {
		case strings.EqualFold(trimmed, "true"):
			trimmed = "true"
		case strings.EqualFold(trimmed, "false"):
			trimmed = "false"
		default:
			return refuse(value, "Expected value to be either true or false")
		}
	case Int, Short, Long:
		bits := map[Kind]int{Short: 16, Int: 32, Long: 64}[k.Kind]
		n, err := strconv.ParseInt(trimmed, 10, bits)
		if err != nil {
			return refuse(value, "Not a number of type "+k.Kind.String())
		}
		trimmed = strconv.FormatInt(n, 10)
	case Double:
		if n := len(trimmed) - 1; n > 0 && strings.ContainsRune("dDfF", rune(trimmed[n])) && strings.ContainsRune(".0123456789", rune(trimmed[n-1])) {
			trimmed = trimmed[:n] // Java's suffix for the type
		}
		f, err := strconv.ParseFloat(trimmed, 64)
		if err != nil || math.IsNaN(f) {
			return refuse(value, "Not a number of type DOUBLE")
		}
	case List:
		parts := split(trimmed)
		if k.distinct && len(parts) < len(strings.FieldsFunc(trimmed, func(r rune) bool { return r == ',' })) {
			return "", &Invalid{Name: k.Name, Value: value, Why: k.Name + " must not contain duplicate tag keys.", bare: true}
		}
		trimmed = strings.Join(parts, ",")
	}
	if k.anyCase {
		trimmed = strings.ToLower(trimmed)
	}
	if k.check != nil {
		if shown, why := k.check(k, trimmed); why != "" {
			return refuse(shown, why)
		}
	}
	return trimmed, nil
}

// trim removes white space and, as Java does, control characters from both ends.
func trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' || unicode.IsSpace(r) })
}

// split takes a list apart: trimmed, without empty and repeated elements.
func split(list string) []string {
	var parts []string
	for part := range strings.SplitSeq(list, ",") {
		if part = trim(part); part != "" && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	return parts
}

// check looks at a canonical value and returns why it cannot be, with the value as it is to be shown, or "".
type check func(k *Key, value string) (shown, why string)

func atLeast(low int64) check { return between(low, math.MaxInt64) }

func between(low, high int64) check {
	return func(_ *Key, value string) (string, string) {
		n, _ := strconv.ParseInt(value, 10, 64)
		switch {
		case n < low:
			return value, fmt.Sprintf("Value must be at least %d", low)
		case n > high:
			return value, fmt.Sprintf("Value must be no more than %d", high)
		}
		return "", ""
	}
}

func ratio(_ *Key, value string) (string, string) {
	switch f, _ := strconv.ParseFloat(value, 64); {
	case f < 0:
		return value, "Value must be at least 0"
	case f > 1:
		return value, "Value must be no more than 1"
	}
	return "", ""
}

// oneOf allows the given values, for lists for each element.
func oneOf(allowed ...string) check {
	return func(k *Key, value string) (string, string) {
		parts := []string{value}
		if k.Kind == List {
			parts = split(value)
		}
		for _, part := range parts {
			if !slices.Contains(allowed, part) {
				return part, "String must be one of: " + strings.Join(allowed, ", ")
			}
		}
		return "", ""
	}
}

func gzipLevel(_ *Key, value string) (string, string) {
	if n, _ := strconv.Atoi(value); n != -1 && (n < 1 || n > 9) {
		return value, "Value must be between 1 and 9 or equal to -1"
	}
	return "", ""
}

// throttled allows "*" or partition:broker pairs.
func throttled(k *Key, value string) (string, string) {
	if value == "" || value == "*" {
		return "", ""
	}
	for _, pair := range split(value) {
		partition, broker, ok := strings.Cut(pair, ":")
		if _, err := strconv.Atoi(partition); err != nil || !ok {
			return "[" + value + "]", k.throttledWhy()
		}
		if _, err := strconv.Atoi(broker); err != nil {
			return "[" + value + "]", k.throttledWhy()
		}
	}
	return "", ""
}

func (k *Key) throttledWhy() string {
	return k.Name + " must be the literal '*' or a list of replicas in the following format: " +
		"[partitionId]:[brokerId],[partitionId]:[brokerId],..."
}

// find returns the key of that name in a sorted table, nil if there is none.
func find(table []Key, name string) *Key {
	i, ok := slices.BinarySearchFunc(table, name, func(k Key, name string) int { return strings.Compare(k.Name, name) })
	if !ok {
		return nil
	}
	return &table[i]
}
