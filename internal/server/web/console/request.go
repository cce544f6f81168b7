package console

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"millrace/internal/client/admin"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/endpoint"
	"millrace/node/access"
)

// request is what a handler works with.
type request struct {
	*console
	w     http.ResponseWriter
	r     *http.Request
	ctx   context.Context
	query url.Values
	// arrived is when the request came in.
	arrived time.Time
	// user is nil on anonymous routes.
	user  endpoint.User
	lease schema.Lease
	// warnings are those of the change that the request makes.
	warnings []string
	// stream is that of the route.
	stream bool

	// token is for the form that the response shows, and facts are what that form shows of its object.
	token token
	facts []fact
	// unreadable is the error of reading the posted form, and doubt is set if it may have been submitted before.
	unreadable error
	doubt      *problem
	// mayHaveActed is set once the handler has been told to make the change. A repeat then gets the same response.
	mayHaveActed bool
}

func (c *console) newRequest(w http.ResponseWriter, r *http.Request, u endpoint.User) *request {
	return &request{console: c, w: w, r: r, ctx: r.Context(), query: r.URL.Query(), arrived: time.Now(), user: u}
}

// brokerTimeout is the time that brokers get for a change. It is below pageTimeout, so that their error arrives.
const brokerTimeout = 10 * time.Second

// admin returns a client that acts as the user. A page has it to itself, so that one which waits for an offline
// partition does not make the queries of others time out. A stream shares it, since it would hold it for hours.
func (q *request) admin() (admin.Client, error) {
	acquire := q.user.KafkaAlone
	if q.stream {
		acquire = q.user.Kafka
	}
	k, err := acquire()
	if err != nil {
		return admin.Client{}, err
	}
	return admin.NewClient(k, brokerTimeout).WithLiveBrokers(q.server.Broker().Gateway().LiveBrokers), nil
}

// may reports whether to offer a change.
func (q *request) may(to access.Operation, on access.Resource, name string) bool {
	return !q.ReadOnly && q.user.Allowed(to, on, name)
}

// require returns an error that names the missing ACL, unless the user has it. A denial is audited.
func (q *request) require(to access.Operation, on access.Resource, name string) error {
	if q.user.Authorize(to, on, name) {
		return nil
	}
	what := "the cluster"
	if on != access.Cluster {
		what = strings.ToLower(strings.ReplaceAll(on.String(), "_", " ")) + " " + text(name)
	}
	return &problem{Status: http.StatusForbidden, Message: fmt.Sprintf("%s lacks %v on %s", text(q.user.Who().User()), to, what), Hint: aclHint}
}

// seesCluster reports whether the user may see health, sizes and traffic.
func (q *request) seesCluster() bool {
	return q.user.Allowed(access.Describe, access.Cluster, access.ClusterName)
}

func (q *request) wantsJSON() bool { return q.query.Has("json") }

func (q *request) posted() bool { return q.r.Method == http.MethodPost }

// link returns the path of a page, with each part as one segment. Browsers and servers remove or merge segments such as ".." and
// "", even if they are percent-encoded, so those get the prefix "~", and so do parts that begin with it.
func link(parts ...any) string {
	segments := make([]string, len(parts))
	for i, part := range parts {
		s := fmt.Sprint(part)
		if strings.Trim(s, "./") == "" || s[0] == '~' {
			s = "~" + s
		}
		segments[i] = url.PathEscape(s)
	}
	return Root + strings.Join(segments, "/")
}

// publicLinks puts a reverse proxy's path prefix before the links of rendered HTML. Templates escape the quotes of all data, so only
// their own attributes match.
func (q *request) publicLinks(html string) string {
	for _, attribute := range []string{` href="`, ` src="`, ` action="`, ` data-stream="`} {
		html = strings.ReplaceAll(html, attribute+Root, attribute+endpoint.PathPrefix(q.r)+Root)
	}
	return html
}

// name returns a wildcard of the route's pattern, as it was given to link.
func (q *request) name(wildcard string) string {
	return strings.TrimPrefix(q.r.PathValue(wildcard), "~")
}

func (q *request) redirect(to string) {
	q.w.Header().Set("Location", endpoint.PathPrefix(q.r)+to)
	q.w.WriteHeader(http.StatusSeeOther)
}

// The message after a change travels in a cookie: in the URL, anybody could put words on a page by sending a link.
const (
	noticeCookie    = "millrace_notice"
	maxNoticeRunes  = 300
	maxWarningRunes = 400
)

// done ends a change: it redirects to a page, which shows the message and the warnings once.
func (q *request) done(to, format string, args ...any) (*page, error) {
	message := shorten(text(fmt.Sprintf(format, args...)), maxNoticeRunes)
	if len(q.warnings) > 0 {
		message += "\n" + shorten(text(strings.Join(q.warnings, "; ")), maxWarningRunes)
	}
	q.setNotice(base64.RawURLEncoding.EncodeToString([]byte(message)), 30)
	q.redirect(to)
	return nil, nil
}

func (q *request) setNotice(value string, maxAge int) {
	http.SetCookie(q.w, &http.Cookie{
		Name: noticeCookie, Value: value, Path: endpoint.PathPrefix(q.r) + Root, MaxAge: maxAge,
		HttpOnly: true, Secure: endpoint.HTTPS(q.r), SameSite: http.SameSiteStrictMode,
	})
}

func (q *request) takeNotice() string {
	c, err := q.r.Cookie(noticeCookie)
	if err != nil {
		return ""
	}
	q.setNotice("", -1)
	message, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil {
		return ""
	}
	return string(message)
}

// withAdmin adapts a handler that needs the user's client.
func withAdmin(h func(*request, admin.Client) (*page, error)) handler {
	return func(q *request) (*page, error) {
		k, err := q.admin()
		if err != nil {
			return nil, err
		}
		return h(q, k)
	}
}
