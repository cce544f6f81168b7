package verdict

import (
	"maps"
	"strings"
	"testing"
)

// output writes records that are given as "key=value key=value".
func (s *story) output(topic, records string) []Record {
	for record := range strings.FieldsSeq(records) {
		key, value, _ := strings.Cut(record, "=")
		r := s.write(topic, Plain, key)
		r.Key, r.Value = []byte(key), []byte(value)
	}
	return s.Records
}

func TestCompare(t *testing.T) {
	once, least := Expectation{Guarantee: ExactlyOnce, Compare: CompareRecords}, Expectation{Guarantee: AtLeastOnce, Compare: CompareRecords}
	last, lastAtLeast := Expectation{Guarantee: ExactlyOnce, Compare: CompareLast}, Expectation{Guarantee: AtLeastOnce, Compare: CompareLast}
	ignoring, ordered := once, once
	ignoring.Ignore, ordered.Ordered = []string{"m"}, true
	for name, test := range map[string]struct {
		expect          Expectation
		got, calm, want string
	}{
		"fan-out":         {once, "a=y a=x", "a=x a=y", ""},
		"order":           {ordered, "a=y a=x", "a=x a=y", "FAIL order"},
		"lost":            {least, "a=x", "a=x a=y", "FAIL lost-records|`y`"},
		"repeated":        {once, "a=x a=x", "a=x", "FAIL duplicates"},
		"allowed repeat":  {least, "a=x a=x", "a=x", "WARN duplicates"},
		"changed":         {once, "a=x", "a=y", "FAIL values|the calm run has `y`"},
		"equal records":   {least, "a=x a=x", "a=x a=x", "INCONCLUSIVE|could hide"},
		"no calm output":  {once, "a=x", "", "INCONCLUSIVE|no output"},
		"ignored":         {ignoring, `a={"n":1,"m":{"h":1}}`, `a={"m":{"h":2},"n":1}`, ""},
		"time":            {once, `a={"t":1800000001}`, `a={"t":1800000002};a={"t":1800000003}`, "WARN|not compared: t"},
		"chance":          {once, `a={"r":1}`, `a={"r":2};a={"r":3}`, "INCONCLUSIVE|differ in r"},
		"serial":          {once, "a=2 b=3 c=1", "a=1 b=2 c=3;a=3 b=2 c=1", ""},
		"serial restarts": {once, "a=1 b=2 c=1", "a=1 b=2 c=3;a=3 b=2 c=1", "FAIL values|unique"},
		"running total":   {once, "a=3 a=4 a=6", "a=1 a=3 a=6;a=2 a=5 a=6", ""},
		"wrong total":     {once, "a=3 a=1 a=3", "a=1 a=3 a=6;a=2 a=5 a=6", "FAIL values|last value"},
		"cached updates":  {last, "a=1 a=5", "a=5", ""},
		"counted twice":   {last, "a=6", "a=5", "FAIL values"},
		"allowed count":   {lastAtLeast, "a=6", "a=2 a=5", "WARN duplicates|higher"},
		"state lost":      {lastAtLeast, "a=3 a=2", "a=5", "FAIL values|a leader moved"},
		"state not reset": {last, "a=5", "a=10;a=15", "INCONCLUSIVE|--setup"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory("")
			s.Expect = test.expect
			s.Expect.From, s.Expect.To = "in", "out"
			s.output("out", test.got)
			for calm := range strings.SplitSeq(test.calm, ";") {
				s.References = append(s.References, newStory("").output("out", calm))
			}
			if test.want == "" {
				s.want(t)
			} else {
				s.want(t, test.want)
			}
		})
	}
}

func TestDeadLetterReplacesRefusedOutput(t *testing.T) {
	s := newStory(AtLeastOnce)
	s.Expect.Compare, s.Expect.AlsoTo = CompareRecords, []string{"dlq"}
	s.References = [][]Record{newStory("").output("out", "a=x b=y")}
	s.write("in", Plain, "a", "b")
	s.output("out", "a=x")
	s.output("dlq", "b=y")
	s.want(t, "FAIL lost-records", "FAIL values")
	s.Faults[0].Refuses = true
	s.want(t, "WARN|went to another topic")
}

func TestFields(t *testing.T) {
	for value, want := range map[string]map[string]string{
		`{"a":{"b":"x"},"c":[{"d":0.30000000000000004}]}`: {"a.b": "x", "c.d": "0.3"},
		"\x00\x00\x00\x00\x07" + `{"a":1}`:                {"a": "1"},
		"\x00\x00\x00\x00\x00\x00\x01\x00":                {"value": "256"},
		`{"a":1} and more`:                                {"value": `{"a":1} and more`},
	} {
		if got := Fields([]byte(value)); !maps.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", value, got, want)
		}
	}
}

func TestLastValuesDoNotHideDuplicatesOrUnusedTopics(t *testing.T) {
	s := newStory(ExactlyOnce)
	s.Expect.Compare, s.Expect.AlsoTo = CompareLast, []string{"dlq"}
	s.References = [][]Record{newStory("").output("out", "a=x a=y")}
	s.write("in", Plain, "a", "a")
	s.output("out", "a=x a=y")
	s.want(t, "INCONCLUSIVE|never wrote to dlq")
	s.output("out", "a=y")
	s.want(t, "FAIL duplicates")
}
