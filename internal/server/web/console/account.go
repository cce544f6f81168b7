package console

import (
	"errors"
	"net/http"
	"time"

	"millrace/internal/client/changecheck"
	"millrace/node"
)

// hasStoredPassword reports whether the cluster stores a password under the user's name.
func (q *request) hasStoredPassword() bool {
	_, exists := node.Newest(q.server.Broker()).User(q.userName())
	return exists && q.user.Who().Token == ""
}

// changeOwnPassword needs the current password instead of an ACL.
func changeOwnPassword(q *request) (*page, error) {
	noPassword := &problem{http.StatusConflict, node.ErrNoStoredPassword.Error(),
		"change it where it is kept: at the identity provider, or in the brokers' properties"}
	if !q.hasStoredPassword() {
		return nil, noPassword
	}
	p := &page{Title: "Change your password", Crumbs: []anchor{{Label: "Your account", URL: link("account")}}}
	current := &field{Name: "current", Label: "Current password", Type: "password", Autocomplete: "current-password",
		Required: true, Focus: true}
	f := &form{Submit: "Change password", Cancel: link("account"),
		Fields: append([]*field{current}, passwordFields()...),
		Text:   []string{"The old password stops working for all clients of your user, and your other sessions end."}}
	q.showPassword(q.userName())
	submitted := q.submitted(f)
	f.State = append(f.State, &field{Name: ownUserField, Type: "hidden", Value: q.userName()})
	if !submitted || !passwordsMatch(f) {
		return f.show(p)
	}
	name, password := q.userName(), f.value("password")
	if !f.accepts(changecheck.CheckPassword(password)) {
		return f.show(p)
	}
	gateway := q.server.Broker().Gateway()
	switch err := gateway.ChangeOwnPassword(q.user.Who(), q.r.RemoteAddr, q.r.Pattern, name, current.Value, password); {
	case errors.Is(err, node.ErrWrongPassword):
		current.Error = "This is not your current password."
	case errors.Is(err, node.ErrNoStoredPassword):
		f.fail(noPassword)
	case f.succeeded(err):
		if err := q.server.LogIn(q.w, q.r, name, password); err != nil { // the change has ended the session
			q.redirect(LoginPath + "?" + sessionEnded)
			return nil, nil
		}
		return q.done(f.Cancel, "Changed your password.")
	}
	return f.show(p)
}

const (
	// ownUserField names the user in the form of changeOwnPassword, for refuseSubmission.
	ownUserField = "user"
	// sessionEnded is the parameter of the login page that says why it has replaced a form.
	sessionEnded = "ended"
	// maxPasswordForm limits the body that is read without a session.
	maxPasswordForm = 16 << 10
)

// refuseSubmission responds to a form whose session has ended. A change of one's own password ends it, so the second
// click of a double click arrives without one. That click logs in with its new password, as the login form would.
func (q *request) refuseSubmission() {
	r := q.r
	if r.URL.Path == link("account", "password") && q.origins.Check(r) == nil {
		http.NewResponseController(q.w).SetReadDeadline(time.Now().Add(pageTimeout))
		r.Body = http.MaxBytesReader(q.w, r.Body, maxPasswordForm)
		readable := r.ParseForm() == nil
		user, password := r.PostForm.Get(ownUserField), r.PostForm.Get("password")
		if readable && user != "" && q.server.LogIn(q.w, r, user, password) == nil {
			q.done(link("account"), "Changed your password.")
			return
		}
	}
	q.redirect(LoginPath + "?" + sessionEnded)
}
