package console

import (
	"errors"
	"net/http"
	"strings"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

// The checkboxes by which a user accepts a risk, named like the command line's flags.
const allowLockout, allowWidening = "allow-lockout", "allow-widening"

// doubtedField is the hidden field with the checksum of the doubts that a form has shown.
const doubtedField = "doubted"

// approved checks the changes of a submitted form, and reports whether to make them. Their warnings follow the message
// of request.done. The form first shows any doubts, and acts when it is submitted again with the same ones. A program
// gets them as warnings, as from a command.
func (q *request) approved(k admin.Client, f *form, changes ...changecheck.Change) bool {
	checked := q.checked(k, f, changes...)
	doubts := changecheck.Doubts(changes)
	if len(doubts) == 0 || !q.r.PostForm.Has(shownField) {
		return checked
	}
	sum := checksum([]byte(strings.Join(doubts, "\n")))
	if checked && q.r.PostForm.Get(doubtedField) == sum {
		return true
	}
	if checked || len(f.Consents) > 0 {
		f.Doubts, f.Submit, q.mayHaveActed = doubts, f.Submit+" anyway", false
		f.State = append(f.State, &field{Name: doubtedField, Type: "hidden", Value: sum})
	}
	return false
}

// checked is approved for a form whose preview shows the warnings, which include the doubts. If consent is missing,
// the form shows the risks and a checkbox for each kind.
func (q *request) checked(k admin.Client, f *form, changes ...changecheck.Change) bool {
	given := changecheck.Consent{
		Lockout: q.r.PostFormValue(allowLockout) != "", Widening: q.r.PostFormValue(allowWidening) != "",
	}
	checker := changecheck.Checker{Admin: k, Caller: changecheck.Caller{Principal: q.user.Who().User()}}
	var err error
	q.warnings, err = checker.Approve(q.ctx, given, changes...)
	unaccepted, lacksConsent := errors.AsType[*changecheck.ConsentError](err)
	var missing changecheck.Consent
	if lacksConsent {
		missing = unaccepted.Missing
	}
	// A consent that was given stays in the form, since a preview is followed by another submission.
	f.offerConsent(allowLockout, "Go on, although I can lose my own access", given.Lockout, missing.Lockout)
	f.offerConsent(allowWidening, "Go on, although clients gain access", given.Widening, missing.Widening)
	if lacksConsent {
		return f.fail(&problem{http.StatusConflict, unaccepted.Error(), "nothing was changed"})
	}
	if refusal, ok := errors.AsType[*admin.Error](err); ok && refusal.Kind == admin.Invalid {
		return f.fail(&problem{http.StatusUnprocessableEntity, refusal.Message, refusal.Hint})
	}
	return f.succeeded(err)
}

func (f *form) offerConsent(name, label string, given, missing bool) {
	in := &field{Name: name, Label: label, Type: "checkbox"}
	if given {
		in.Value = "on"
	}
	if given || missing {
		f.Consents = append(f.Consents, in)
	}
}
