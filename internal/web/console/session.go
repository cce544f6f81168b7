package console

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

func sessionRoutes() []route {
	return []route{
		{pattern: "GET login", handler: logIn, anonymous: true},
		{pattern: "POST login", handler: logIn, anonymous: true, safe: true},
		{pattern: "POST logout", handler: logOut, anonymous: true, safe: true},
	}
}

func logIn(q *request) (*page, error) {
	next := localPage(q.query.Get("next"))
	if !q.server.Secured() {
		q.redirect(next)
		return nil, nil
	}
	f := &form{Submit: "Log in", Fields: []*field{
		{Name: "user", Label: "User", Autocomplete: "username", Focus: true},
		{Name: "password", Label: "Password", Type: "password", Autocomplete: "current-password", Required: true,
			Hint: "To log in with an OAuth token, paste it here and leave the user empty."},
	}}
	if q.submitted(f) {
		err := q.server.LogIn(q.w, q.r, f.value("user"), f.value("password"))
		if err == nil {
			q.redirect(next)
			return nil, nil
		}
		f.fail(&problem{Status: http.StatusForbidden, Message: err.Error()})
	}
	return &page{Template: "login", Title: "Log in", Status: f.status(), Data: f}, nil
}

func logOut(q *request) (*page, error) {
	q.server.LogOut(q.w, q.r)
	q.redirect(link("login"))
	return nil, nil
}

// localPage returns the address if it is a page of the console, and the first page otherwise.
func localPage(address string) string {
	u, err := url.Parse(address)
	if err != nil || !strings.HasPrefix(address, Root) || strings.Contains(address, `\`) || !strings.HasPrefix(path.Clean(u.EscapedPath()), Root) {
		return Root
	}
	return u.RequestURI()
}
