package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"time"

	"millrace/internal/server/web/endpoint"
)

const (
	// tokenField is the hidden field with a form's token.
	tokenField = "token"
	// ownerHeader marks the response of a console to a relayed submission, as opposed to that of a stopping server.
	ownerHeader = "Millrace-Form-Owner"
	// relayTimeout lets the owner of a token report its own timeout.
	relayTimeout = pageTimeout + 5*time.Second
)

// runOnce serves a route that changes the cluster. Of the submissions with the same token and values, only the first
// runs the handler, and the others get its response. A submission without a token is a program's, and always runs.
func (q *request) runOnce(h handler) {
	own := q.server.Broker().NodeID()
	q.token = q.submissions.issue(own)
	if !q.r.PostForm.Has(tokenField) {
		q.run(h)
		return
	}
	t := parseToken(q.r.PostForm.Get(tokenField))
	relayed := q.server.Relayed(q.r)
	if relayed {
		q.w.Header().Set(ownerHeader, "true")
		q.r.RemoteAddr = net.JoinHostPort(q.user.Who().Host, "0") // wrong passwords count against the client
	}
	if t.broker == own || t == (token{}) || relayed {
		q.runOwn(h, t)
	} else if !q.relayTo(t.broker) {
		q.doubt = &problem{http.StatusConflict,
			fmt.Sprintf("this form comes from broker %d, which does not respond, so it is unknown whether it has "+
				"taken effect", t.broker), "check that before you submit it again"}
		q.run(h)
	}
}

// runOwn serves a submission whose token no other console can know.
func (q *request) runOwn(h handler, t token) {
	s, first, err := q.submissions.begin(q.ctx, t, q.submissionKey())
	switch {
	case err != nil && q.ctx.Err() != nil: // the browser has gone while it waited
		q.render(problemPage(explain(err)))
	case err != nil:
		q.doubt = explain(err)
		q.run(h)
	case first:
		q.runFirst(h, s)
	case s.response == nil:
		q.render(problemPage(&problem{http.StatusConflict, "this form was submitted before, and that has failed",
			"nothing was done this time; check what the first attempt has changed"}))
	default:
		s.response.send(q.w)
	}
}

// runFirst runs the handler, and keeps its response for the repeats.
func (q *request) runFirst(h handler, s *submission) {
	browser, recorded := q.w, &response{header: http.Header{}}
	// The second click of a double click closes the first one's connection, which must not interrupt the change.
	q.w, q.ctx = recorded, context.WithoutCancel(q.ctx)
	func() {
		defer func() { q.submissions.finish(s, recorded, q.mayHaveActed) }()
		q.run(h)
	}()
	recorded.send(browser)
}

// submissionKey identifies a submission by its user, address and values, which include the token. A form that the user
// has gone back to and edited is therefore a new submission.
func (q *request) submissionKey() (key submissionKey) {
	query := maps.Clone(q.query)
	query.Del("json")
	h := sha256.New()
	write := func(texts ...string) {
		for _, s := range texts {
			fmt.Fprintf(h, "%d:", len(s))
			io.WriteString(h, s)
		}
		io.WriteString(h, ";")
	}
	write(q.user.Who().User(), q.r.URL.Path, query.Encode())
	for _, name := range slices.Sorted(maps.Keys(q.r.PostForm)) {
		write(name)
		write(q.r.PostForm[name]...)
	}
	if uploads := q.r.MultipartForm; uploads != nil {
		for _, name := range slices.Sorted(maps.Keys(uploads.File)) {
			if file, header, err := q.r.FormFile(name); err == nil {
				write(name, fmt.Sprint(header.Size))
				_, _ = io.Copy(h, file) // it is in memory
				file.Close()
			}
		}
	}
	return submissionKey(h.Sum(nil))
}

// relayTo lets another broker's console serve the submission, and reports whether it did.
func (q *request) relayTo(broker int32) bool {
	ctx, cancel := context.WithTimeout(q.ctx, relayTimeout)
	defer cancel()
	if endpoint.HTTPS(q.r) { // for the attributes of cookies
		q.r.Header.Set(endpoint.ForwardedProto, "https")
	}
	relayed, err := q.server.Relay(ctx, broker, q.r, q.user)
	if err != nil {
		return false
	}
	defer relayed.Body.Close()
	if relayed.Header.Get(ownerHeader) == "" {
		return false
	}
	for _, name := range []string{"Content-Type", "Location", "Retry-After", "Set-Cookie"} {
		q.w.Header()[name] = relayed.Header[name]
	}
	q.w.WriteHeader(relayed.StatusCode)
	_, _ = io.Copy(q.w, relayed.Body) // after a failure the browser shows an incomplete page
	return true
}

// response is an http.ResponseWriter that records a response. Its status is 0 until there is one.
type response struct {
	status int
	header http.Header
	body   string
}

func (r *response) Header() http.Header { return r.header }

func (r *response) WriteHeader(status int) { r.status = status }

func (r *response) Write(p []byte) (int, error) { return r.WriteString(string(p)) }

// WriteString saves the copy of a page, which is written in one piece.
func (r *response) WriteString(s string) (int, error) {
	r.body += s
	return len(s), nil
}

func (r *response) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header.Clone())
	w.WriteHeader(r.status)
	io.WriteString(w, r.body)
}

// size estimates the memory of the response.
func (r *response) size() int {
	size := len(r.body)
	for _, values := range r.header {
		for _, value := range values {
			size += len(value)
		}
	}
	return size
}
