package harness

import (
	"slices"

	"millrace/internal/testkit/verdict"
)

// evidence is what the injections of one fault have shown.
type evidence struct {
	// survived counts those after which the program went on working, and exited those after which it exited by itself, and worked
	// again once it was restarted.
	survived, exited int
	// stalled counts those from which it did not recover.
	stalled int
	// codes are the errors of both, out of a class of classSize.
	codes     []string
	classSize int
}

func (e evidence) with(s step, outcome verdict.Outcome) evidence {
	switch outcome {
	case verdict.Continued:
		e.survived++
	case verdict.ExitedAndResumed:
		e.exited++
	default:
		return e
	}
	e.classSize = len(s.errorCodes())
	if s.code != "" && !slices.Contains(e.codes, s.code) {
		e.codes = append(slices.Clip(e.codes), s.code)
	}
	return e
}

// times returns how often the fault was reached. An exit may be the library's response to one code, so exits count only once
// the program has met every code of the class.
func (e evidence) times() int {
	if max(1, len(e.codes)) < e.classSize {
		return e.survived
	}
	return e.survived + e.exited
}

// noteCoverage compares the faults that were injected with those that the program's final cycle calls for.
func (r *run) noteCoverage() {
	h, c := &r.history, r.seen.cycle()
	for _, n := range c {
		h.Cycle = append(h.Cycle, n.String())
	}
	steps := plan(&r.Options, 0, r.seen.status(), c)
	for _, s := range steps {
		if !slices.ContainsFunc(h.Coverage, func(t verdict.Target) bool { return t.Name == s.name() }) {
			h.Coverage = append(h.Coverage, r.coverageOf(s))
		}
	}
	for _, name := range r.unplanned(steps) {
		h.Coverage = append(h.Coverage, verdict.Target{Name: name, Required: true,
			Advice: "The program sent no request that " + name + " applies to. Run it without --faults to see those that apply."})
	}
	// Work that ends during the optional steps has lasted long enough.
	h.Starved = h.Starved && slices.ContainsFunc(h.Coverage, func(t verdict.Target) bool { return t.Required && !t.Reached })
}

func (r *run) coverageOf(s step) verdict.Target {
	e, tried := r.evidence[s.name()]
	t := verdict.Target{Name: s.name(), Required: s.required, Reached: e.times() >= max(1, r.Repeat),
		Times: e.times(), Exits: e.exited, Stalls: e.stalled, Errors: e.codes}
	if r.Repeat > 0 {
		t.Required = r.selects(s)
	}
	switch {
	case t.Reached:
	case r.excluded(s) != "":
		t.Advice = r.excluded(s)
	case !tried && !t.Required:
		t.Advice = "Use --rounds 2, or name it with --faults."
	case s.kind == pauseInstance:
		t.Advice = "Each instance needs a partition with input, and its own transactional id: see MILLRACE_INSTANCE."
	case s.on.api == produce:
		t.Advice = "Give --input more records that lead to " + s.on.topic + ", spread over the file."
	default:
		t.Advice = "Make the program commit and send heartbeats every few seconds."
	}
	return t
}
