package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"millrace/internal/client/browse"
	"millrace/internal/client/logread"
	"millrace/internal/format/registry"
	"millrace/internal/server/web/endpoint"
)

// Root is the path of the console's first page.
const Root = endpoint.ConsolePath

// Options configure the console.
type Options struct {
	// ReadOnly refuses every change, whatever the user's ACLs allow.
	ReadOnly bool
}

type console struct {
	Options
	server  endpoint.Server
	schemas *registry.Service
	// origins has no trusted origins: those that may call the HTTP APIs may still not submit the console's forms.
	origins http.CrossOriginProtection
	// These limit the searches for records that run at once. Exports take long, and must not keep pages waiting.
	searches, exports browse.Slots
	submissions       *submissions
}

// handler returns the page to render, or nil if it has written the response itself.
type handler func(*request) (*page, error)

// route is one page or action.
type route struct {
	// pattern is an http.ServeMux pattern, with a path below Root: "GET topics/{topic}".
	pattern string
	handler handler
	// form marks a GET that leads to a change, and safe a POST that changes nothing in the cluster.
	form, safe bool
	// stream and anonymous are as in endpoint.Route.
	stream, anonymous bool
}

// formRoutes returns the routes of a handler that shows a form and receives it.
func formRoutes(path string, h handler) []route {
	return []route{{pattern: "GET " + path, handler: h, form: true}, {pattern: "POST " + path, handler: h}}
}

func routes() []route {
	return slices.Concat(
		sessionRoutes(), topicRoutes(), groupRoutes(), queueRoutes(), brokerRoutes(),
		schemaRoutes(), securityRoutes(),
		[]route{
			{pattern: "GET {$}", handler: withAdmin(showOverview)},
			{pattern: "GET clients", handler: withAdmin(listClients)},
			{pattern: "GET namespaces", handler: withAdmin(showNamespaces)},
			{pattern: "GET remote", handler: withAdmin(showRemote)},
			{pattern: "GET mirrors", handler: withAdmin(showMirrors)},
			{pattern: "GET tables", handler: withAdmin(showTables)},
			{pattern: "GET tables/{topic}", handler: withAdmin(showTable)},
			{pattern: "GET assets/{file}", handler: serveAsset, anonymous: true},
			{pattern: "GET ", handler: func(*request) (*page, error) { return nil, errNoPage }},
		},
	)
}

// section is an entry of the navigation.
type section struct{ Label, Icon, URL string }

// sections returns the navigation. A page belongs to the section whose Label is its Section.
func sections() []section {
	return []section{
		{"Overview", "overview", Root},
		{"Topics", "topics", link("topics")},
		{"Consumer groups", "groups", link("groups")},
		{"Queues", "queues", link("queues")},
		{"Tables", "tables", link("tables")},
		{"Namespaces", "namespaces", link("namespaces")},
		{"Clients", "clients", link("clients")},
		{"Brokers", "brokers", link("brokers")},
		{"Remote storage", "remote", link("remote")},
		{"Mirrors", "move", link("mirrors")},
		{"Schemas", "schemas", link("schemas")},
		{"Security", "security", link("users")},
	}
}

// New returns the console's routes.
func New(s endpoint.Server, schemas *registry.Service, o Options) endpoint.Group {
	c := &console{Options: o, server: s, schemas: schemas, searches: browse.NewSlots(), exports: browse.NewSlots(),
		submissions: newSubmissions()}
	g := endpoint.Group{Name: "console", Refuse: c.refuse}
	for _, r := range routes() {
		method, path, _ := strings.Cut(r.pattern, " ")
		changes := r.form || (method != http.MethodGet && !r.safe)
		g.Routes = append(g.Routes, endpoint.Route{
			Pattern: method + " " + Root + path, Handler: c.serve(r, changes), Stream: r.stream, Anonymous: r.anonymous,
			ChargesValues:    true,    // see request.chargeFields
			RefusesLargeBody: changes, // see request.submitted
		})
	}
	return g
}

// pageTimeout limits the requests that a page makes to the cluster.
const pageTimeout = 15 * time.Second

func (c *console) serve(r route, changes bool) endpoint.Handler {
	return func(w http.ResponseWriter, in *http.Request, u endpoint.User) {
		setHeaders(w.Header())
		in = in.WithContext(logread.Inspecting(in.Context()))
		q := c.newRequest(w, in, u)
		q.stream = r.stream
		defer q.lease.Release()
		if q.posted() && !r.stream { // the server has not limited the body of a stream
			q.unreadable = readForm(in)
		}
		switch {
		case c.origins.Check(in) != nil:
			q.render(problemPage(&problem{Status: http.StatusForbidden, Message: "the form was sent from another site",
				Hint: "open the console and submit it there"}))
		case changes && c.ReadOnly:
			q.render(problemPage(&problem{Status: http.StatusForbidden, Message: "this console is read-only",
				Hint: "the broker was started with `--console=read`; make the change with the `millrace` command"}))
		case changes:
			q.runOnce(r.handler)
		default:
			q.run(r.handler)
		}
	}
}

// run calls a handler, and renders its page or its error.
func (q *request) run(h handler) {
	if !q.stream {
		ctx, cancel := context.WithTimeout(q.ctx, pageTimeout)
		defer cancel()
		q.ctx, q.r = ctx, q.r.WithContext(ctx)
	}
	p, err := h(q)
	if err != nil {
		why := q.explainOutage(err)
		p = problemPage(why)
		p.Refresh = q.retryAfter(why)
	}
	if p != nil {
		q.render(p)
	}
}

// refuse responds to a request that reached no handler.
func (c *console) refuse(w http.ResponseWriter, r *http.Request, status int, message string) {
	setHeaders(w.Header())
	q := c.newRequest(w, r, nil)
	if r.Header.Get("X-Requested-With") != "" { // the page's script shows the login page itself
		w.Header().Del("WWW-Authenticate")
	}
	if status != http.StatusUnauthorized || q.wantsJSON() {
		why := &problem{Status: status, Message: message}
		p := problemPage(why)
		p.Refresh = q.retryAfter(why)
		q.render(p)
		return
	}
	w.Header().Del("WWW-Authenticate")
	if q.posted() {
		q.refuseSubmission()
		return
	}
	to := link("login")
	if r.URL.Path != Root {
		to += "?next=" + url.QueryEscape(r.URL.RequestURI())
	}
	q.redirect(to)
}

func setHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	// With no-referrer, browsers would send "Origin: null" with the console's own forms.
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}
