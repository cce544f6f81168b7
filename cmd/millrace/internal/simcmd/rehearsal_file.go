package simcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/base/human"
	"millrace/sim/rehearsal"
)

// scenariosField is the only required field of a rehearsal file.
const scenariosField = "rehearse"

// rehearsalFile is the content of a rehearsal file; see docs/rehearsals.md.
type rehearsalFile struct {
	plan      rehearsal.Plan
	scenarios []string
	// warnings name the fields that are valid, but probably mistakes.
	warnings []string
}

// isRehearsal tells the two formats of --plan apart. A plan of faults is a JSON object without scenariosField.
func isRehearsal(text []byte) bool {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return true
	}
	// Decoding into a map would build an error for each pair of equal keys.
	var document yaml.Node
	if yaml.Unmarshal(text, &document) != nil {
		return false
	}
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		if pair[0].Value == scenariosField {
			return true
		}
	}
	return false
}

// readRehearsal parses and validates a rehearsal file.
func readRehearsal(text []byte) (*rehearsalFile, error) {
	var document, next yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	if err := decoder.Decode(&document); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if len(document.Content) == 0 || document.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New(`expected a plan in JSON, or fields such as "rehearse: all"`)
	}
	if !errors.Is(decoder.Decode(&next), io.EOF) {
		return nil, errors.New("the file has more than one YAML document")
	}
	f := &rehearsalFile{plan: rehearsal.DefaultPlan()}
	seen := map[string]bool{}
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		name, line := pair[0].Value, pair[0].Line
		if seen[name] {
			return nil, fmt.Errorf("line %d: %s is set twice", line, name)
		}
		seen[name] = true
		if err := f.set(name, pair[1]); err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
	if len(f.scenarios) == 0 {
		return nil, errors.New(`no scenario is selected; add a line such as "rehearse: all"`)
	}
	for _, scenario := range f.scenarios {
		if err := f.plan.Check(scenario); err != nil {
			return nil, err
		}
	}
	f.warnings = unitWarnings(document.Content[0].Content)
	var err error
	f.plan.Hardware, err = f.plan.Hardware.Resolve()
	return f, err
}

func (f *rehearsalFile) set(name string, value *yaml.Node) error {
	fields := f.fields()
	set, known := fields[name]
	if !known {
		names := slices.Sorted(maps.Keys(fields))
		return fmt.Errorf("unknown field %q; the fields are %s", name, strings.Join(names, ", "))
	}
	values := []*yaml.Node{value}
	if name == scenariosField && value.Kind == yaml.SequenceNode {
		values = value.Content
	}
	for _, v := range values {
		if v.Kind != yaml.ScalarNode || v.Value == "" {
			return fmt.Errorf("%s needs a single value", name)
		}
		if err := set(v.Value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// fields returns the function that sets each field from its text.
func (f *rehearsalFile) fields() map[string]func(string) error {
	p, h := &f.plan, &f.plan.Hardware
	return map[string]func(string) error{
		scenariosField: f.addScenario,
		"hardware":     into(&h.Profile, func(text string) (string, error) { return text, nil }),
		"bandwidth":    into(&h.Bandwidth, nonZero(parseByteRate)),
		"iops":         into(&h.IOPS, nonZero(parseCount[int64])),
		"latency":      into(&h.Latency, nonZero(human.ParseDuration)),
		"page-cache":   into(&h.PageCache, nonZero(parseSize)),
		"network":      into(&h.Network, nonZero(parseByteRate)),
		"round-trip":   into(&p.RoundTrip, human.ParseDuration),
		"brokers":      into(&p.Brokers, parseCount[int]),
		"cores":        into(&p.Cores, parseCount[int]),
		"partitions":   into(&p.Partitions, parseCount[int]),
		"stored":       into(&p.Stored, parseSize),
		"retention":    into(&p.Retention, nonZero(parseSize)),
		"rate":         into(&p.Rate, parseByteRate),
		"record":       into(&p.Record, parseSize),
		"batch":        into(&p.Batch, parseSize),
		"consumers":    into(&p.Consumers, parseCount[int]),
		"throttle":     into(&p.Throttle, nonZero(parseByteRate)),
		"calm":         into(&p.Calm, human.ParseDuration),
		"outage":       into(&p.Outage, human.ParseDuration),
		"timeout":      into(&p.Timeout, human.ParseDuration),
	}
}

func (f *rehearsalFile) addScenario(name string) error {
	if name == allScenarios {
		f.scenarios = append(f.scenarios, rehearsal.Scenarios()...)
	} else {
		f.scenarios = append(f.scenarios, name)
	}
	return nil
}

func into[T any](field *T, parse func(string) (T, error)) func(string) error {
	return func(text string) (err error) {
		*field, err = parse(text)
		return err
	}
}

// nonZero is for the fields in which a plan would take 0 for the default.
func nonZero[T ~int64](parse func(string) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) {
		value, err := parse(text)
		if err == nil && value == 0 {
			return 0, errors.New("it must be more than 0")
		}
		return value, err
	}
}

func parseCount[T int | int64](text string) (T, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, fmt.Errorf("%q is not a count, such as 24", text)
	}
	return T(n), nil
}

func parseSize(text string) (int64, error) { return parseBytes(text, human.ParseSize) }

func parseByteRate(text string) (int64, error) {
	return parseBytes(text, func(text string) (float64, error) { return human.ParseRate(text, true) })
}

func parseBytes(text string, parse func(string) (float64, error)) (int64, error) {
	if text == "0" {
		return 0, nil
	}
	// Sizes ignore case, so a network's 10Gb would be taken for gigabytes.
	if strings.HasSuffix(text, "b") {
		return 0, fmt.Errorf("%q could mean bits; give bytes, such as 10MB, or a rate such as 10Gbit/s", text)
	}
	size, err := parse(text)
	return int64(math.Round(size)), err
}

// smallestPlainLimit is the limit in bytes a second below which a number probably lacks its unit. Cloud consoles show
// such numbers in MB/s or Gbit/s.
const smallestPlainLimit = 100_000

// unitWarnings reports the limits that are small and have no unit. fields are the names and values of the file.
func unitWarnings(fields []*yaml.Node) (warnings []string) {
	likelyUnits := map[string]string{"bandwidth": "MB/s", "throttle": "MB/s", "network": "Gbit/s"}
	for pair := range slices.Chunk(fields, 2) {
		name, text := pair[0].Value, pair[1].Value
		unit, isLimit := likelyUnits[name]
		limit, err := strconv.ParseFloat(text, 64)
		if !isLimit || err != nil || limit >= smallestPlainLimit {
			continue
		}
		warnings = append(warnings, fmt.Sprintf("line %d: %s: %s means %[3]s bytes a second; add a unit, as in %[3]s%s",
			pair[0].Line, name, text, unit))
	}
	return warnings
}
