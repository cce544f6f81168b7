package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/format/registry"
	"millrace/internal/format/serde"
)

// errStaleSchemas ends an export whose conditions may have missed records that could not be decoded.
var errStaleSchemas = &problem{http.StatusServiceUnavailable, "the schema registry is unavailable", retryHint}

// exportRecords sends all matches of a search, as the lines that `millrace produce --format json` reads.
func exportRecords(q *request, k admin.Client) (*page, error) {
	stream, end := context.WithCancelCause(q.ctx)
	defer end(nil)
	opening, cancel := context.WithTimeout(stream, pageTimeout)
	defer cancel()
	q.ctx = opening
	s, endStream, err := q.beginSearchStream(k)
	if err != nil {
		return nil, err
	}
	defer endStream()
	s.Cursor = nil
	switch s.Start {
	case browse.End:
		return nil, &problem{http.StatusBadRequest, "a live search has no end to export", "choose another start"}
	case browse.Newest: // produce must get each key's records in their order
		s.Start = browse.Oldest
	}
	search, endSearch, err := q.openSearch(opening, s, q.exports)
	if err != nil {
		return nil, err
	}
	defer endSearch()
	matching := stream
	if s.Phrase != nil || s.Filter != nil {
		matching = registry.OnStale(stream, func() { end(errStaleSchemas) })
	}
	file, decoder := &exportFile{w: q.w, topic: s.Topic}, q.schemas.Decoder(q.user)
	err = search.Export(matching, func(r *kgo.Record) error {
		return file.add(browse.NewJSONRecord(stream, decoder, r, s.Formats))
	})
	if err != nil && stream.Err() != nil {
		err = context.Cause(stream)
	}
	if errors.Is(err, browse.ErrBusy) {
		err = &problem{http.StatusTooManyRequests, "this broker is already running two exports", "try again later"}
	}
	return nil, file.finish(err)
}

// exportFile writes a download that cannot be mistaken for a complete one unless it is.
type exportFile struct {
	w     http.ResponseWriter
	topic string
	// rest is the end of the last line, or "" before the first. It is sent with the next line, so that a connection
	// that breaks between two writes leaves a malformed file.
	rest string
}

func (f *exportFile) setHeaders() {
	f.w.Header().Set("Content-Type", "application/x-ndjson")
	// A topic's name has no character that needs quoting.
	f.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s.jsonl"`, f.topic))
	f.w.Header().Set("X-Accel-Buffering", "no")
}

// add writes a line, which must be a JSON object.
func (f *exportFile) add(line any) error {
	data, err := json.Marshal(line)
	if err != nil {
		return err
	}
	first := f.rest == ""
	if first {
		f.setHeaders()
	}
	_, err = f.w.Write(append([]byte(f.rest), data[:len(data)-1]...))
	f.rest = "}\n"
	if first && err == nil { // the browser shows the download
		err = http.NewResponseController(f.w).Flush()
	}
	return err
}

// finish completes the file. It returns a failure if a page can still show it. Otherwise it names the failure in the
// last line, and aborts the response, so that browsers and curl report it too.
func (f *exportFile) finish(failure error) error {
	if failure != nil && f.rest == "" {
		return failure
	}
	if failure == nil {
		f.setHeaders()
		f.w.Write([]byte(f.rest)) // if this fails, so does the end of the response
		return nil
	}
	p := explain(failure)
	// If these writes fail too, the client has gone.
	f.add(serde.JSONIncomplete{Cause: strings.TrimSuffix(p.Message+"; "+p.Hint, "; ")})
	f.w.Write([]byte(f.rest))
	http.NewResponseController(f.w).Flush()
	panic(http.ErrAbortHandler)
}
