package human

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Count words a number of things.
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// OrDash shows that there is nothing to show.
func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func NumberOrDash(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// Bytes shows a number of bytes in the largest unit that keeps a digit before the point.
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

// Brokers names brokers in a sentence.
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

// BrokerIDs prints nodes as they are given to other commands.
func BrokerIDs(nodes []int32) string {
	text := make([]string, len(nodes))
	for i, n := range nodes {
		text[i] = strconv.Itoa(int(n))
	}
	return strings.Join(text, ",")
}

// Partitions words partitions as --topic takes them.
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
