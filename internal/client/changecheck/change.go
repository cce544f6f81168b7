package changecheck

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Change is an *ACL, a *User, a *Quota or a *Config.
type Change interface {
	fmt.Stringer
	// Found returns the change's findings.
	Found() *Findings
}

// Findings are the result of checking one change.
type Findings struct {
	// Refusal is why the change must not be made, or nil.
	Refusal *admin.Error
	// Lockout, Widening and DataLoss describe the risks of the package comment, or are empty.
	Lockout, Widening, DataLoss string
	Warnings                    []string
	// Doubts are those of Warnings that make a mistake likely. A front end that can ask does so before the change.
	Doubts []string
}

// Found implements Change.
func (f *Findings) Found() *Findings { return f }

func (f *Findings) warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}

func (f *Findings) doubt(format string, args ...any) {
	f.warn(format, args...)
	f.Doubts = append(f.Doubts, f.Warnings[len(f.Warnings)-1])
}

// Doubts returns the doubts about checked changes, each once.
func Doubts(changes []Change) (all []string) {
	for _, ch := range changes {
		for _, doubt := range ch.Found().Doubts {
			if !slices.Contains(all, doubt) {
				all = append(all, doubt)
			}
		}
	}
	return shortened(all)
}

// refuse records a mistake. An import must reproduce what another cluster has, so it only gets a warning.
func (f *Findings) refuse(imported bool, message, hint string) {
	switch {
	case imported:
		f.warn("%s", message)
	case f.Refusal == nil:
		f.Refusal = &admin.Error{Kind: admin.Invalid, Message: message, Hint: hint}
	}
}

// Consent has the risks that the caller accepts.
type Consent struct{ Lockout, Widening bool }

// OrDryRun accepts all risks for a dry run, which then shows them as warnings.
func (c Consent) OrDryRun(dry bool) Consent { return Consent{c.Lockout || dry, c.Widening || dry} }

// Flags returns the command line's flags that give the consent.
func (c Consent) Flags() (flags []string) {
	if c.Lockout {
		flags = append(flags, "--allow-lockout")
	}
	if c.Widening {
		flags = append(flags, "--allow-widening")
	}
	return flags
}

// ConsentError refuses changes whose risks the caller has not accepted.
type ConsentError struct {
	Missing Consent
	// Risks describe the changes that need it.
	Risks []string
}

// maxListed limits the risks and warnings that are shown for one set of changes.
const maxListed = 20

func (e *ConsentError) Error() string { return strings.Join(shortened(e.Risks), "; ") }

// Unwrap returns the error as the command line words it.
func (e *ConsentError) Unwrap() error {
	return &admin.Error{Kind: admin.Rejected, Message: e.Error(),
		Hint: "nothing was changed; if this is intended, add " + strings.Join(e.Missing.Flags(), " ")}
}

func shortened(lines []string) []string {
	if len(lines) <= maxListed {
		return lines
	}
	return append(slices.Clone(lines[:maxListed]), fmt.Sprintf("and %d more", len(lines)-maxListed))
}

// verdict returns the first refusal of checked changes, or else a *ConsentError, or else their warnings. Accepted risks
// and data loss count as warnings.
func verdict(changes []Change, given Consent) (warnings []string, _ error) {
	var unaccepted ConsentError
	seen := map[string]bool{}
	warn := func(text string) {
		if !seen[text] {
			seen[text], warnings = true, append(warnings, text)
		}
	}
	for _, ch := range changes {
		f := ch.Found()
		if f.Refusal != nil {
			return nil, f.Refusal
		}
		risk := func(text string, accepted bool) (missing bool) {
			if text == "" {
				return false
			}
			text = human.OneLine(ch.String() + ": " + text)
			if accepted {
				warn(text)
			} else {
				unaccepted.Risks = append(unaccepted.Risks, text)
			}
			return !accepted
		}
		if risk(f.Lockout, given.Lockout) {
			unaccepted.Missing.Lockout = true
		}
		if risk(f.Widening, given.Widening) {
			unaccepted.Missing.Widening = true
		}
		risk(f.DataLoss, true)
		for _, text := range f.Warnings {
			warn(text)
		}
	}
	if len(unaccepted.Risks) > 0 {
		return nil, &unaccepted
	}
	return shortened(warnings), nil
}

// ofType returns the changes of one type.
func ofType[T Change](changes []Change) (some []T) {
	for _, ch := range changes {
		if one, ok := ch.(T); ok {
			some = append(some, one)
		}
	}
	return some
}
