package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"millrace/internal/base/human"
)

const (
	stateCause = "The same input gave other values than without faults. The requests do not show why."
	stateFix   = "If the program keeps state, check that it matches the committed offsets after a restart, an abort and a rebalance."
)

// records reports what the output lacks, repeats or adds.
func (c *comparison) records(got, want table) {
	have, wanted := got.by(row.content), want.by(row.content)
	var repeated, unknown tally
	var example row
	changed := map[string]int{}
	for _, content := range slices.Sorted(maps.Keys(have)) {
		rows, n := have[content], len(wanted[content])
		if n == 0 {
			changed[rows[0].key]++
			unknown.add(rows[0].Record, nil)
			if unknown.example == rows[0].Record {
				example = rows[0]
			}
			continue
		}
		for i := n; i < len(rows); i++ {
			repeated.add(rows[i].Record, rows[i-1].Record)
		}
	}
	var lost table
	var instead string
	lostAt, previous := c.End, map[Partition]Time{}
	for _, w := range want {
		switch content := w.content(); {
		case len(have[content]) > 0:
			previous[w.Partition], have[content] = have[content][0].At, have[content][1:]
		case changed[w.key] > 0:
			changed[w.key]--
			if w.key == example.key && instead == "" {
				instead = "; the calm run has " + w.value()
			}
		default:
			if lost = append(lost, w); len(lost) == 1 && previous[w.Partition] > 0 {
				lostAt = previous[w.Partition] + second/4
			}
		}
	}
	if len(lost) > 0 {
		c.missingOutput(lost, lostAt)
	}
	if unknown.count > 0 {
		f := c.finding(CheckValues, true, unknown)
		f.Title = fmt.Sprintf("%s in %s that a calm run does not write", human.Count(unknown.count, "record"), example.Topic)
		f.Example = fmt.Sprintf("%v at %s%s", example, example.place(), instead)
		f.Cause, f.Fix = stateCause, stateFix+" If the difference is harmless, use --ignore, or --compare last for an aggregation."
		c.findings = append(c.findings, f)
	}
	if repeated.count > 0 {
		c.findings = append(c.findings, c.duplicate(repeated, true))
	}
}

// missingOutput reports rows of the calm run. at estimates when the first was lost, in case its input is not known.
func (c *comparison) missingOutput(lost table, at Time) {
	w := lost[0]
	f := Finding{Check: CheckLoss, Fails: true, Count: len(lost), At: at, Example: fmt.Sprintf("only the calm run wrote %v", w),
		Title: fmt.Sprintf("%s missing from %s", human.Count(len(lost), "record"), w.Topic)}
	in := c.inputNamedIn(fmt.Sprintf("%s %s", w.ID, w.Value))
	if in != nil {
		in = cmp.Or(c.forwarded()[in.ID], in)
		c.blame(&f, in)
	} else if at < c.End {
		f.Fault = c.faultBefore(at)
	}
	c.explainLoss(&f, in)
	c.findings = append(c.findings, f)
}

// less reports whether both texts are numbers, and the first is smaller.
func less(a, b string) bool {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && x < y
}

// counters returns the numeric fields that never decrease within a key.
func counters(t table) []string {
	counts, previous := map[string]bool{}, map[string]row{}
	for _, w := range t {
		for name, value := range w.fields {
			soFar, seen := counts[name]
			counts[name] = (soFar || !seen) && less(value, "Inf") && !less(value, previous[w.key].fields[name])
		}
		previous[w.key] = w
	}
	maps.DeleteFunc(counts, func(_ string, counter bool) bool { return !counter })
	return slices.Sorted(maps.Keys(counts))
}

// lastValues compares the last value of each key. At least once, a record may be counted twice, so a counter may be higher.
func (c *comparison) lastValues(got, want table) {
	have, growing := got.last().by(keyOf), counters(want)
	var lost table
	var wrong, higher []string
	for _, w := range want.last() {
		rows := have[w.key]
		delete(have, w.key)
		if rows == nil {
			if !w.Null {
				lost = append(lost, w)
			}
			continue
		}
		fields := differing(rows, table{w})
		example := fmt.Sprintf("%s ends with %v; the calm run has %s", w.Topic, rows[0], w.value())
		switch {
		case len(fields) == 0:
		case c.Expect.Guarantee == ExactlyOnce || slices.ContainsFunc(fields, func(name string) bool {
			return !slices.Contains(growing, name) || !less(w.fields[name], rows[0].fields[name])
		}):
			wrong = append(wrong, example)
		default:
			higher = append(higher, example)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(have)) {
		if w := have[key][0]; !w.Null {
			wrong = append(wrong, fmt.Sprintf("%s has %v; the calm run lacks that key", w.Topic, w))
		}
	}
	if len(lost) > 0 {
		c.missingOutput(lost, c.End)
	}
	if len(wrong) > 0 {
		f := Finding{Check: CheckValues, Fails: true, Count: len(wrong), At: c.End, Example: wrong[0], Cause: stateCause, Fix: stateFix,
			Title: human.Count(len(wrong), "key") + " with another last value than in a calm run"}
		if t := decreases(got, growing); t.count > 0 {
			f.At, f.Fault = t.example.At, c.faultBefore(t.example.At)
		}
		c.findings = append(c.findings, f)
	}
	if len(higher) > 0 {
		c.findings = append(c.findings, Finding{Check: CheckDuplicates, Count: len(higher), At: c.End, Example: higher[0],
			Title: human.Count(len(higher), "key") + " with a higher total than in a calm run, which at-least-once allows",
			Cause: "Records were counted twice. That can hide the loss of as many others.", Fix: "If the totals must be exact, declare --exactly-once."})
	}
}

// repeatedUpdates reports equal updates of a key. They prove a duplicate if a calm run writes one distinct record for each input.
// Otherwise the program may batch or republish its results.
func (c *comparison) repeatedUpdates(got, want table) {
	if c.Expect.Guarantee != ExactlyOnce {
		return
	}
	if inputs := len(tableOf(c.Records, c.Expect.From, nil)); len(want) != inputs || len(want.distinct()) != inputs {
		c.doubts = append(c.doubts, Skip{Check: CheckDuplicates, Reason: "only the last value of each key was compared"})
		return
	}
	var t tally
	for _, rows := range got.by(row.content) {
		for _, w := range rows[1:] {
			t.add(w.Record, rows[0].Record)
		}
	}
	if t.count > 0 && len(got) > len(want) {
		c.findings = append(c.findings, c.duplicate(t, true))
	}
}

// decreases finds the rows in which a counter went back.
func decreases(got table, counters []string) (t tally) {
	previous := map[string]row{}
	for _, w := range got {
		if slices.ContainsFunc(counters, func(name string) bool { return less(w.fields[name], previous[w.key].fields[name]) }) {
			t.add(w.Record, nil)
		}
		previous[w.key] = w
	}
	return t
}

// serialNumbers reports different records that share the value of a field which is unique in calm runs.
func (c *comparison) serialNumbers(got table, field string, varying []string) {
	var t tally
	for _, rows := range got.by(func(w row) string { return w.fields[field] }) {
		rows = rows.without(varying).distinct()
		slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.At, b.At) })
		for _, w := range rows[1:] {
			t.add(w.Record, rows[0].Record)
		}
	}
	if t.count == 0 {
		return
	}
	f := c.finding(CheckValues, true, t)
	f.Title = fmt.Sprintf("%s with the %s of another, which is unique in calm runs", human.Count(t.count, "record"), field)
	f.Example = fmt.Sprintf("%#.200q at %s, and %#.200q at %s", t.other.Value, t.other.place(), t.example.Value, t.example.place())
	f.Cause, f.Fix = stateCause, stateFix
	c.findings = append(c.findings, f)
}
