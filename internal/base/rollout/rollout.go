// Package rollout decides which of a starting broker's declarations take effect, such as the users of its variables or the
// files of `start --apply` (decision 43).
//
// The brokers of a cluster start at different times, so a version that the cluster has seen before is either a rollback
// or the leftover of a stale broker. The broker's previous version tells them apart: it was up to date before a rollback.
package rollout

import "slices"

// Part is a declaration that has versions of its own. A version is any text that identifies it, and "" if there is none.
type Part struct {
	// Declared is the broker's version at this start, and Previous the one that its data directory has recorded last.
	Declared, Previous string
	// InForce is the version that the cluster has applied last.
	InForce string
	// Seen reports whether the cluster has ever applied the declared version.
	Seen bool
}

// Verdict is what a start does with a Part.
type Verdict int

// The verdicts.
const (
	// InForce means that the declared version needs no change.
	InForce Verdict = iota
	// Apply means that the declared version is new, or that the broker returns to it from the one in force.
	Apply
	// Outdated means that the declared version has been superseded, and changes nothing.
	Outdated
)

// Decide returns the verdict on each of the parts that are deployed together. A part that shows the broker to be late
// keeps the others from returning: their previous versions may be in force only because a later deployment has reused them.
func Decide(parts ...Part) []Verdict {
	late := slices.ContainsFunc(parts, func(p Part) bool { return p.superseded() && p.Changed() && !p.wasInForce() })
	verdicts := make([]Verdict, len(parts))
	for i, p := range parts {
		switch {
		case !p.Seen:
			verdicts[i] = Apply
		case !p.superseded():
			verdicts[i] = InForce
		case p.wasInForce() && !late:
			verdicts[i] = Apply
		default:
			verdicts[i] = Outdated
		}
	}
	return verdicts
}

// Changed reports whether the broker declares another version than before, or has no record of that.
func (p Part) Changed() bool { return p.Declared != p.Previous }

func (p Part) superseded() bool { return p.Seen && p.Declared != p.InForce }

func (p Part) wasInForce() bool { return p.Previous != "" && p.Previous == p.InForce }
