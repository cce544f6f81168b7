package checks

import "slices"

// Exemption is a case that a check forgives, or a combination that generated plans avoid. Each one that concerns
// the product rests on a statement of the manual, so a passing run means what users were promised.
type Exemption struct {
	// Name identifies the exemption in `millrace sim --counters` and in docs/internals/simulator-exemptions.md.
	Name string
	// Check is the check that forgives. It is nil if the exemption restricts plans.
	Check *Check
	// Case describes what is forgiven or avoided.
	Case  string
	Basis Basis
}

// Basis is what justifies an exemption.
type Basis struct {
	// Page is a path below docs, with an optional anchor. A test checks that the page contains Quote.
	Page, Quote string
	// Defect is set if the page describes a known defect, and not an intended limit. Its fix removes the exemption.
	Defect bool
	// Simulator, if not empty, is a reason that concerns only the simulator. There is then no page.
	Simulator string
}

var (
	// precondition is the basis of a step that waits, or is skipped, until the run is in the state that it tests.
	precondition = Basis{Simulator: "precondition"}
	// notModelled is the basis of a case that the product must handle, but that the simulator cannot produce or judge.
	notModelled = Basis{Simulator: "not modelled"}
)

// limit cites an intended limit of the product, or an entry of the manual's list of known defects.
func limit(page, quote string) Basis {
	return Basis{Page: page, Quote: quote, Defect: page == "known-defects.md"}
}

var exemptions []*Exemption

// forgive declares a case that check accepts.
func forgive(name string, check *Check, what string, basis Basis) *Exemption {
	e := &Exemption{Name: name, Check: check, Case: what, Basis: basis}
	exemptions = append(exemptions, e)
	return e
}

// avoid declares a combination that generated plans leave out.
func avoid(name, what string, basis Basis) *Exemption { return forgive(name, nil, what, basis) }

// Exemptions returns every exemption.
func Exemptions() []*Exemption { return slices.Clone(exemptions) }
