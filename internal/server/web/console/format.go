package console

import (
	"fmt"
	"html/template"
	"math"
	"path"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"millrace/internal/base/human"
)

// functions are available in all templates. Those for numbers take any numeric type.
func functions() template.FuncMap {
	return template.FuncMap{
		"link": link, "asset": assetURL, "ext": path.Ext, "icon": icon, "dict": dict,
		"text": text, "lines": lines, "shorten": func(runes int, s string) string { return shorten(s, runes) },
		"prose": prose, "sentence": sentence,
		"number":   func(v any) string { return known(v, func(f float64) string { return number(integer(v)) }) },
		"compact":  func(v any) string { return known(v, compact) },
		"bytes":    func(v any) string { return known(v, byteSize) },
		"rate":     func(v any) string { return known(v, byteRate) },
		"duration": func(seconds any) string { return known(seconds, duration) },
		"millis":   func(ms any) string { return known(float(ms)/1000, duration) },
		"percent":  func(part, whole any) string { return percent(100 * float(part) / max(float(whole), 1)) },
		"count":    func(n any, noun string) string { return count(integer(n), noun) },
		"lag":      lagText, "behind": behind, "readers": readerCounts,
		"ids": ids, "brokers": human.Brokers, "ago": ago, "clientLink": clientLink,
		"hiddenBadge": hiddenBadge, "replayBadge": replayBadge, "purged": purged, "awaiting": awaitingText,
		"badge": func(label, tone string) badge { return badge{label, tone} },
	}
}

// text shows control characters, direction marks and invalid UTF-8 as escapes.
func text(s string) string { return human.OneLine(s) }

// lines is text for a <pre>: it keeps line breaks and tabs.
func lines(s string) string { return human.Escape(s, "\n\t") }

func shorten(s string, runes int) string {
	for i := range s {
		if runes--; runes < 0 {
			return s[:i] + "…"
		}
	}
	return s
}

// prose renders a message with `code` in backquotes.
func prose(s string) template.HTML {
	parts := strings.Split(template.HTMLEscapeString(text(s)), "`")
	if len(parts)%2 == 0 {
		return template.HTML(strings.Join(parts, "`"))
	}
	for i := 1; i < len(parts); i += 2 {
		parts[i] = "<code>" + parts[i] + "</code>"
	}
	return template.HTML(strings.Join(parts, ""))
}

// sentence is prose for a message that is worded like a Go error. A first word that may be a name keeps its case.
func sentence(s string) template.HTML {
	if first, _, _ := strings.Cut(s, " "); first != "" && strings.Trim(first, "abcdefghijklmnopqrstuvwxyz") == "" {
		s = strings.ToUpper(s[:1]) + s[1:]
	}
	if last, _ := utf8.DecodeLastRuneInString(s); s != "" && !strings.ContainsRune(".?!", last) {
		s += "."
	}
	return prose(s)
}

// capitalized begins a text that starts with an English word with a capital.
func capitalized(s string) string { return strings.ToUpper(s[:min(len(s), 1)]) + s[min(len(s), 1):] }

// dict builds the argument of a component from names and values.
func dict(pairs ...any) map[string]any {
	m := map[string]any{}
	for i := 0; i+1 < len(pairs); i += 2 {
		m[fmt.Sprint(pairs[i])] = pairs[i+1]
	}
	return m
}

// float converts a number, or a pointer to one. Anything else is -1.
func float(v any) float64 {
	switch n := reflect.Indirect(reflect.ValueOf(v)); {
	case n.CanInt():
		return float64(n.Int())
	case n.CanUint():
		return float64(n.Uint())
	case n.CanFloat():
		return n.Float()
	}
	return -1
}

// integer is float without the loss of precision.
func integer(v any) int64 {
	if n := reflect.Indirect(reflect.ValueOf(v)); n.CanInt() {
		return n.Int()
	}
	return int64(math.Round(float(v)))
}

// known formats a value, or returns a dash if it is negative, which means unknown.
func known(v any, format func(float64) string) string {
	if f := float(v); f >= 0 {
		return format(f)
	}
	return "–"
}

// lagText formats a sum of lag. An incomplete one omits the partitions whose lag is unknown.
func lagText(records int64, incomplete bool) string {
	switch {
	case !incomplete:
		return number(records)
	case records > 0:
		return "≥ " + number(records)
	}
	return "Unknown"
}

// behind formats a lag in seconds. An incomplete one omits the partitions whose lag is unknown.
func behind(seconds float64, incomplete bool) string {
	switch {
	case !incomplete:
		return known(seconds, duration)
	case seconds > 0:
		return "≥ " + duration(seconds)
	}
	return "–"
}

// number groups digits: 1,234,567.
func number(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func count(n int64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

// rounded formats a number with one decimal, or none if that is 0 or the number has three digits.
func rounded(v float64) string {
	if v >= 100 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0")
}

// compact abbreviates a number: 12.3k.
func compact(v float64) string {
	suffix := ""
	for _, next := range []string{"k", "M", "B", "T"} {
		if v < 999.5 {
			break
		}
		v, suffix = v/1000, next
	}
	return rounded(v) + suffix
}

func byteSize(v float64) string { return strings.Replace(human.Bytes(int64(v)), ".0 ", " ", 1) }

func byteRate(v float64) string { return byteSize(v) + "/s" }

func percent(v float64) string { return rounded(v) + "%" }

// duration formats seconds in the unit that suits them.
func duration(seconds float64) string {
	switch {
	case seconds == 0:
		return "0 s"
	case seconds < 0.001:
		return rounded(seconds*1e6) + " µs"
	case seconds < 1:
		return rounded(seconds*1000) + " ms"
	case seconds < 120:
		return rounded(seconds) + " s"
	case seconds < 2*3600:
		return rounded(seconds/60) + " min"
	case seconds < 48*3600:
		return rounded(seconds/3600) + " h"
	}
	return rounded(seconds/86400) + " days"
}

// ids formats broker IDs or partition numbers.
func ids(list []int32) string {
	if len(list) == 0 {
		return "–"
	}
	return strings.ReplaceAll(human.BrokerIDs(list), ",", ", ")
}

// ago renders a time.Time, or Unix milliseconds, as an age with the exact time in its title.
func ago(v any) template.HTML {
	t, ok := reflect.Indirect(reflect.ValueOf(v)).Interface().(time.Time)
	if !ok {
		t = time.UnixMilli(integer(v))
	}
	const clockSkew = 5 * time.Second // between brokers, which must not make a recent event a future one
	age, words, format := time.Since(t), "just now", "%s ago"
	if age < -clockSkew {
		age, format = time.Until(t).Round(time.Second), "in %s"
	}
	if age >= 2*time.Minute {
		age = age.Truncate(time.Minute)
	}
	if age >= time.Second {
		words = fmt.Sprintf(format, duration(age.Truncate(time.Second).Seconds()))
	}
	t = t.UTC()
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s UTC">%s</time>`, t.Format(time.RFC3339), t.Format(time.DateTime), words))
}
