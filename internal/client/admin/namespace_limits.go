package admin

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// NamespaceLimit is one of the limits that a namespace can have.
type NamespaceLimit struct {
	// Flag is its name on the command line, and Key that in a file.
	Flag, Key, Help string
	// Of returns the limit's field, which is 0 if the namespace does not have it.
	Of func(*adminapi.Namespace) *int64
	// Format returns a text that Set reads back exactly.
	Format func(int64) string

	parse func(string) (int64, error)
}

// NoLimit is the text for a limit that is absent.
const NoLimit = "none"

// NamespaceLimits lists the limits.
var NamespaceLimits = []NamespaceLimit{
	{"max-bytes", "maxBytes", "budget for the size of all topics on the brokers' disks, with replicas, such as 500GB",
		func(n *adminapi.Namespace) *int64 { return &n.MaxBytes }, formatBudget, parseBudget},
	{"max-partitions", "maxPartitions", "maximum number of partitions of all topics together",
		func(n *adminapi.Namespace) *int64 { return &n.MaxPartitions }, formatCount, parseCount},
	{"min-replicas", "minReplicas", "minimum replication factor of a topic",
		func(n *adminapi.Namespace) *int64 { return &n.MinReplicas }, formatCount, parseCount},
	{"max-retention", "maxRetention", "maximum retention.ms of a topic, such as 30d",
		func(n *adminapi.Namespace) *int64 { return &n.MaxRetentionMs }, formatRetention, parseRetention},
}

// Set stores a value as people write it. It refuses 0, which could mean either no limit or nothing allowed.
func (l NamespaceLimit) Set(n *adminapi.Namespace, text string) error {
	if text == NoLimit {
		*l.Of(n) = 0
		return nil
	}
	value, err := l.parse(text)
	if err == nil && value <= 0 {
		err = fmt.Errorf("%.100q is not positive", text)
	}
	if err != nil {
		return fmt.Errorf("%w; write %s for no limit", err, NoLimit)
	}
	*l.Of(n) = value
	return nil
}

// DescribeNamespace returns the owner and the limits of a namespace. Different ones have different texts.
func DescribeNamespace(n adminapi.Namespace) string {
	parts := []string{"owner " + strconv.Quote(n.Owner)}
	for _, l := range NamespaceLimits {
		if value := *l.Of(&n); value != 0 {
			parts = append(parts, l.Flag+" "+l.Format(value))
		}
	}
	return strings.Join(parts, ", ")
}

// DescribeTopicLimits returns the limits that each topic of a namespace must keep, or "".
func DescribeTopicLimits(n adminapi.Namespace) string {
	var parts []string
	if n.MinReplicas > 0 {
		parts = append(parts, "at least "+human.Count(int(n.MinReplicas), "replica"))
	}
	if n.MaxRetentionMs > 0 {
		parts = append(parts, "retention up to "+formatRetention(n.MaxRetentionMs))
	}
	return strings.Join(parts, ", ")
}

func parseCount(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%.100q is not a whole number", text)
	}
	return n, nil
}

func formatCount(n int64) string { return strconv.FormatInt(n, 10) }

func parseBudget(text string) (int64, error) {
	if exact, err := parseCount(text); err == nil {
		return exact, nil
	}
	size, err := human.ParseSize(text)
	return int64(math.Round(size)), err
}

func parseRetention(text string) (int64, error) {
	if exact, err := parseCount(strings.TrimSuffix(text, "ms")); err == nil && strings.HasSuffix(text, "ms") {
		return exact, nil
	}
	d, err := human.ParseDuration(text)
	return d.Milliseconds(), err
}

// unit is a suffix, and what it multiplies a number by.
type unit struct {
	suffix string
	factor int64
}

func formatBudget(bytes int64) string {
	return inWholeUnits(bytes, "",
		unit{"TiB", 1 << 40}, unit{"TB", 1e12}, unit{"GiB", 1 << 30}, unit{"GB", 1e9},
		unit{"MiB", 1 << 20}, unit{"MB", 1e6}, unit{"KB", 1e3}, unit{"KiB", 1 << 10})
}

func formatRetention(ms int64) string {
	if ms > time.Duration(math.MaxInt64).Milliseconds() {
		return inWholeUnits(ms, "ms")
	}
	return inWholeUnits(ms, "ms", unit{"d", 86_400_000}, unit{"h", 3_600_000}, unit{"m", 60_000}, unit{"s", 1000})
}

// inWholeUnits formats a number in the first unit that divides it, or else with a plain suffix.
func inWholeUnits(n int64, plain string, units ...unit) string {
	const exactAsFloat = 1 << 53 // a size with a unit is parsed as a float
	for _, u := range units {
		if n%u.factor == 0 && n < exactAsFloat {
			return formatCount(n/u.factor) + u.suffix
		}
	}
	return formatCount(n) + plain
}
