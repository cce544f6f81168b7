package verdict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// comparison judges the output by that of runs without faults. Only what two such runs agree on can be demanded.
type comparison struct {
	*History
	ids map[string]*copies
	// diverted has the ids of the records that went to another output topic because their own refused them.
	diverted map[string]bool
	findings []Finding
	doubts   []Skip
}

// Differs reports whether the output differs from that of the references so far.
func (h *History) Differs() bool {
	return slices.ContainsFunc(h.compare(h.match()).findings, func(f Finding) bool { return f.Fails })
}

func (h *History) compare(ids map[string]*copies) *comparison {
	c := &comparison{History: h, ids: ids, diverted: map[string]bool{}}
	e := h.Expect
	empty := func(records []Record) bool {
		return !slices.ContainsFunc(records, func(r Record) bool { return e.IsOutput(r.Topic) && r.Visible() })
	}
	if h.ReferenceError != "" || len(h.References) == 0 || slices.ContainsFunc(h.References, empty) {
		c.doubt("there is no calm run to compare with: "+cmp.Or(h.ReferenceError, "it had no output"), resetAdvice)
		return c
	}
	c.findDiverted()
	for _, topic := range e.Outputs() {
		if !slices.ContainsFunc(h.Records, func(r Record) bool { return r.Topic == topic }) {
			c.doubt("the program never wrote to "+topic+", so no fault hit that path", "Give --input records that lead there, or create it with --topic.")
		}
		of := func(records []Record) table {
			return slices.DeleteFunc(tableOf(records, topic, e.Ignore), func(w row) bool { return c.diverted[w.ID] })
		}
		c.topic(topic, of(h.Records), of(h.References[0]), of(h.References[len(h.References)-1]))
	}
	c.allowForDelays()
	return c
}

// allowForDelays turns differences into a doubt if a run ended with records in a delayed topic: the longer run has more output.
func (c *comparison) allowForDelays() {
	differs := func(f Finding) bool { return f.Fails && (f.Check == CheckLoss || f.Check == CheckValues) }
	if len(c.Unjudged) > 0 && slices.ContainsFunc(c.findings, differs) {
		c.findings = slices.DeleteFunc(c.findings, differs)
		c.doubt("the output differs from that of a calm run, but records still waited in "+c.Unjudged[0], delayAdvice)
	}
}

const delayAdvice = "If the program delays them, shorten that delay for the test, or raise --patience above it."

const resetAdvice = "Each run must start without state: keep it in MILLRACE_STATE_DIR, or reset it with --setup."

func (c *comparison) doubt(reason, fix string) {
	for _, check := range []Check{CheckLoss, CheckValues, CheckDuplicates} {
		c.doubts = append(c.doubts, Skip{check, true, reason, fix})
	}
}

func (c *comparison) warn(title, fix string) {
	c.findings = append(c.findings, Finding{Check: CheckValues, Count: 1, Title: title, Fix: fix})
}

// findDiverted accepts a dead letter in place of output that the brokers refused.
func (c *comparison) findDiverted() {
	usual := map[[2]string]bool{}
	for _, r := range c.References[0] {
		usual[[2]string{r.Topic, r.ID}] = true
	}
	for i := range c.Records {
		r := &c.Records[i]
		if !r.Visible() || !slices.Contains(c.Expect.AlsoTo, r.Topic) || usual[[2]string{r.Topic, r.ID}] {
			continue
		}
		if f, id := c.faultBefore(r.At), c.ids[r.ID]; f != nil && f.Refuses && id != nil && len(id.in) == 1 {
			c.diverted[r.ID] = true
		}
	}
	if len(c.diverted) > 0 {
		c.warn(fmt.Sprintf("the output of %d input records went to another topic while writes were refused", len(c.diverted)), "")
	}
}

// generatedValue matches times and random ids.
var generatedValue = regexp.MustCompile(`^(\d{4}-\d\d-\d\d[T ]\d\d:[\d:.,+Z-]+|[12]\d{9}(\d{3}){0,3}(\.\d+)?|[[:xdigit:]-]{32,36})$`)

// generated returns the fields that hold a time or a random id, and mostly have other values in another run.
func generated(a, b table) []string {
	return slices.DeleteFunc(differing(a, b), func(name string) bool {
		other, shared, all := b.by(func(w row) string { return w.fields[name] }), 0, 0
		for _, w := range a {
			if value, ok := w.fields[name]; ok && !generatedValue.MatchString(value) {
				return true
			} else if ok {
				all, shared = all+1, shared+min(1, len(other[value]))
			}
		}
		return 2*shared >= all
	})
}

// topic compares the output got with that of the calm runs a and b.
func (c *comparison) topic(topic string, got, a, b table) {
	if fields := generated(a, b); len(fields) > 0 {
		c.warn(fmt.Sprintf("times or random ids in %s were not compared: %s", topic, strings.Join(fields, ", ")), "Name them with --ignore, which saves a calm run.")
		got, a, b = got.without(fields), a.without(fields), b.without(fields)
	}
	if c.Expect.Compare == CompareRecords && c.byRecords(topic, got, a, b) {
		return
	}
	if same(a.last(), b.last(), row.content) && (c.Expect.Compare == CompareLast || aggregated(a, b)) {
		if c.Expect.Compare != CompareLast {
			c.warn("only the last value of each key in "+topic+" was compared, because calm runs differ in the others", "Use --compare last.")
		}
		c.lastValues(got, a)
		c.repeatedUpdates(got, a)
		return
	}
	what := "their keys"
	if same(a.last(), b.last(), keyOf) {
		if c.Expect.Compare == CompareLast {
			a, b = a.last(), b.last()
		}
		what = cmp.Or(strings.Join(differing(a, b), ", "), "their records")
	}
	c.doubt(fmt.Sprintf("two calm runs wrote different output to %s: they differ in %.200s", topic, what),
		"Leave out what depends on time or chance with --ignore, or judge the output with --check. "+resetAdvice)
}

// aggregated reports whether a calm run wrote several different values for a key.
func aggregated(a, b table) bool { return max(len(a.distinct()), len(b.distinct())) > len(a.last()) }

// byRecords compares record by record, and reports whether the calm runs allow that. A field may depend on the order in which the
// input partitions are read if it is a serial number, which must stay unique, or a running total, which must end the same.
func (c *comparison) byRecords(topic string, got, a, b table) bool {
	ambiguous := false
	if c.Expect.Guarantee == AtLeastOnce {
		// A calm run may have a few duplicates too.
		if ambiguous = manyRepeat(len(a.distinct()), len(a)); !ambiguous {
			a, b = a.distinct(), b.distinct()
		}
	}
	varying := differing(a, b)
	if len(varying) == 0 && !same(a, b, row.content) {
		varying = counters(a)
	}
	if !same(a.without(varying), b.without(varying), row.content) {
		return false
	}
	var serials, totals []string
	unsettled := differing(a.last(), b.last())
	for _, name := range varying {
		value := func(w row) string { return w.fields[name] }
		switch {
		case len(a.by(value)) == len(a) && same(a, b, value):
			serials = append(serials, name)
		case !slices.Contains(unsettled, name):
			totals = append(totals, name)
		default:
			return false
		}
	}
	for _, name := range serials {
		c.serialNumbers(got, name, varying)
	}
	if len(totals) > 0 {
		total := func(name string) bool { return slices.Contains(totals, name) }
		c.lastValues(got.keep(total), a.keep(total))
	}
	if ambiguous {
		c.doubt("many records in "+topic+" are equal, so a duplicate could hide a loss", "Use input that makes each output record unique.")
	}
	got, a, b = got.without(varying), a.without(varying), b.without(varying)
	c.records(got, a)
	if c.Expect.Ordered {
		c.keyOrder(topic, got, a, b)
	}
	return true
}

// keyOrder checks that the records of each key have the order of the calm runs.
func (c *comparison) keyOrder(topic string, got, a, b table) {
	traced := func(w row) bool { return c.ids[w.ID] != nil && len(c.ids[w.ID].in) == 1 }
	if topic == c.Expect.To && !slices.ContainsFunc(got, func(w row) bool { return !traced(w) }) {
		return // History.order compares it with the input
	}
	rank, contents := map[string]int64{}, a.by(row.content)
	for i, w := range a {
		if content := w.content(); len(contents[content]) == 1 {
			rank[content] = int64(i)
		}
	}
	overtaken := func(output table) (t tally) {
		for _, rows := range output.by(func(w row) string { return fmt.Sprint(w.Index, " ", w.key) }) {
			var records []*Record
			ranks := map[*Record]int64{}
			for _, w := range rows {
				if n, known := rank[w.content()]; known {
					records, ranks[w.Record] = append(records, w.Record), n
				}
			}
			t.addOvertaken(records, func(r *Record) int64 { return ranks[r] })
		}
		return t
	}
	if overtaken(b).count == 0 && len(a.last()) < len(rank) {
		c.findings = append(c.findings, c.disorder(overtaken(got))...)
	} else if topic == c.Expect.To {
		c.doubts = append(c.doubts, Skip{CheckOrder, true, "calm runs show no fixed order within the keys of " + topic, distinctAdvice})
	}
}
