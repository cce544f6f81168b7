package human

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Count formats a count with a noun, adding "s" for the plural.
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// OrDash returns s, or "-" if s is empty.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// NumberOrDash formats n, or "-" if it is negative, which means unknown.
func NumberOrDash(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// Bytes formats a size with a decimal unit.
func Bytes(n int64) string {
	value, unit := float64(n), "B"
	for _, next := range []string{"KB", "MB", "GB", "TB"} {
		if value < 1000 {
			break
		}
		value, unit = value/1000, next
	}
	if unit == "B" {
		return fmt.Sprintf("%d B", n)
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

// Brokers formats one or more broker IDs in prose: "brokers 1, 2 and 3".
func Brokers(nodes []int32) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("broker %d", nodes[0])
	}
	words := make([]string, len(nodes))
	for i, n := range nodes {
		words[i] = fmt.Sprint(n)
	}
	last := len(words) - 1
	return "brokers " + strings.Join(words[:last], ", ") + " and " + words[last]
}

// BrokerIDs formats broker IDs as flags take them: 1,2,3.
func BrokerIDs(nodes []int32) string {
	text := make([]string, len(nodes))
	for i, n := range nodes {
		text[i] = strconv.Itoa(int(n))
	}
	return strings.Join(text, ",")
}

// Partitions formats partitions as --topic takes them: orders:0,1.
func Partitions(all map[string][]int32) string {
	text := ""
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		if text != "" {
			text += " "
		}
		text += topic + ":"
		for i, p := range all[topic] {
			if i > 0 {
				text += ","
			}
			text += fmt.Sprint(p)
		}
	}
	return text
}
