package console

import (
	"errors"
	"net/http"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

// The checkboxes by which a user accepts a risk, named like the command line's flags.
const allowLockout, allowWidening = "allow-lockout", "allow-widening"

// approved checks the changes of a submitted form, and reports whether to make them. Their warnings follow the message
// of request.done. If consent is missing, the form shows the risks and a checkbox for each kind.
func (q *request) approved(k admin.Client, f *form, changes ...changecheck.Change) bool {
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
