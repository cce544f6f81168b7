package console

import (
	"errors"
	"net/http"
	"net/url"
	"path"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/server/web/endpoint"
)

// The paths that the server gives to browsers and to the identity provider.
const (
	LoginPath    = endpoint.LoginPath
	LogoutPath   = endpoint.LogoutPath
	CallbackPath = endpoint.CallbackPath
)

func sessionRoutes() []route {
	return append(formRoutes("account/password", changeOwnPassword), []route{
		{pattern: "GET login", handler: logIn, anonymous: true},
		{pattern: "POST login", handler: logIn, anonymous: true, safe: true},
		{pattern: "POST logout", handler: logOut, anonymous: true, safe: true},
		{pattern: "GET sso/login", handler: beginSignOn, anonymous: true},
		{pattern: "GET sso/callback", handler: finishSignOn, anonymous: true},
		{pattern: "GET account", handler: showAccount},
	}...)
}

// loginView is the data of login.html. SignOn is the link that begins single sign-on, or "".
type loginView struct {
	*form
	SignOn string `json:",omitempty"`
}

func (q *request) loginForm() *form {
	return &form{Submit: "Log in", Fields: []*field{
		{Name: "user", Label: "User", Autocomplete: "username", Focus: !q.server.OffersSignOn()},
		{Name: "password", Label: "Password", Type: "password", Autocomplete: "current-password", Required: true,
			Hint: "To log in with an OAuth token, paste it here and leave the user empty."},
	}}
}

func (q *request) loginPage(f *form, next string) *page {
	view := loginView{form: f}
	if q.server.OffersSignOn() {
		view.SignOn = link("sso", "login") + "?next=" + url.QueryEscape(next)
	}
	return &page{Template: "login", Title: "Log in", Status: f.status(), Data: view}
}

func logIn(q *request) (*page, error) {
	next := localPage(q.query.Get("next"))
	if !q.server.Secured() {
		q.redirect(next)
		return nil, nil
	}
	f := q.loginForm()
	if q.query.Has(sessionEnded) {
		f.Text = []string{"Your session has ended. Log in, and check whether your last form has taken effect."}
	}
	if q.submitted(f) {
		err := q.server.LogIn(q.w, q.r, f.value("user"), f.value("password"))
		if err == nil {
			q.redirect(next)
			return nil, nil
		}
		f.fail(&problem{Status: http.StatusForbidden, Message: err.Error()})
	}
	return q.loginPage(f, next), nil
}

func beginSignOn(q *request) (*page, error) {
	next := localPage(q.query.Get("next"))
	to, err := q.server.BeginSignOn(q.w, q.r, next)
	if err != nil {
		return q.signOnFailed(err, next), nil
	}
	q.w.Header().Set("Location", to)
	q.w.WriteHeader(http.StatusSeeOther)
	return nil, nil
}

func finishSignOn(q *request) (*page, error) {
	next, err := q.server.FinishSignOn(q.w, q.r)
	next = localPage(next)
	if err != nil {
		return q.signOnFailed(err, next), nil
	}
	// After a redirect the navigation would still be the provider's, and browsers would withhold the SameSite=Strict cookie.
	q.w.Header().Set("Refresh", "0; url="+endpoint.PathPrefix(q.r)+next)
	return &page{Template: "session", Title: "Logged in", Data: sessionView{Links: []anchor{{Label: "Continue", URL: next}}}}, nil
}

// signOnFailed shows the login page again, so that a password user can go on.
func (q *request) signOnFailed(err error, next string) *page {
	p := &problem{Status: http.StatusForbidden, Message: text(err.Error())}
	if errors.Is(err, endpoint.ErrProviderUnavailable) {
		p.Status, p.Hint = http.StatusServiceUnavailable, "the broker's log has the cause; passwords still work"
	}
	f := q.loginForm()
	f.Action = LoginPath + "?next=" + url.QueryEscape(next)
	f.fail(p)
	return q.loginPage(f, next)
}

// sessionView is the data of session.html.
type sessionView struct {
	Problems []*problem
	Links    []anchor
}

func logOut(q *request) (*page, error) {
	out := q.server.LogOut(q.w, q.r)
	p := &page{Template: "session", Title: "Logged out"}
	var view sessionView
	if out.NotRecorded != nil {
		p.Title, p.Status = "Logged out of this browser only", http.StatusServiceUnavailable
		view.Problems = append(view.Problems, &problem{Status: p.Status, Message: "the logout could not be recorded: " + out.NotRecorded.Error(),
			Hint: "a copy of the session's cookie may stay valid until " + human.Date(out.Expires)})
	}
	if out.ProviderRemains != nil {
		view.Problems = append(view.Problems, &problem{Message: "you are still logged in at the identity provider: " + out.ProviderRemains.Error(),
			Hint: "log out there too if others use this browser"})
	}
	switch {
	case out.ProviderURL != "":
		view.Links = append(view.Links, anchor{Label: "Log out at the identity provider", URL: out.ProviderURL})
		if view.Problems == nil { // the Content Security Policy lets a form redirect only to the console
			q.w.Header().Set("Refresh", "0; url="+out.ProviderURL)
		}
	case view.Problems == nil:
		q.redirect(LoginPath)
		return nil, nil
	}
	view.Links = append(view.Links, anchor{Label: "Log in again", URL: LoginPath})
	p.Data = view
	return p, nil
}

// showAccount lists the principals that ACLs match for the user.
func showAccount(q *request) (*page, error) {
	p := &page{Template: "account", Title: "Your account",
		Summary: "An ACL applies to you if it names one of these principals.",
		Data:    q.user.Who().Principals}
	if q.user.Who().GroupsUnknown() {
		p.Summary += " Your token does not state all your groups, so the deny ACLs of every group apply to you too."
	}
	if q.hasStoredPassword() && !q.ReadOnly {
		p.Actions = []anchor{{"Change password", link("account", "password"), ""}}
	}
	return p, nil
}

// localPage returns the address if it is a page of the console, and the first page otherwise.
func localPage(address string) string {
	u, err := url.Parse(address)
	if err != nil || !strings.HasPrefix(address, Root) || strings.Contains(address, `\`) || !strings.HasPrefix(path.Clean(u.EscapedPath()), Root) {
		return Root
	}
	return u.RequestURI()
}
