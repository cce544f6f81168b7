package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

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
	s.Cursor, s.Committed = nil, false // Export itself leaves out what is not committed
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
	decoding := registry.OnStale(stream, func() {
		if s.Phrase != nil || s.Filter != nil {
			end(errStaleSchemas)
		}
	})
	mayExist := func(err error) bool {
		e, ok := errors.AsType[*registry.Error](err)
		return ok && e.Status != http.StatusNotFound
	}
	file := &exportFile{w: q.w, topic: s.Topic, heldBack: search.HeldBack}
	err = search.Export(decoding, mayExist, file.addLines)
	if err != nil && stream.Err() != nil {
		err = context.Cause(stream)
	}
	if errors.Is(err, browse.ErrBusy) {
		err = &problem{http.StatusTooManyRequests, "this broker is already running two exports", "try again later"}
	}
	return nil, file.finish(err)
}

// exportChunkBytes is how much of an export is collected before it is sent.
const exportChunkBytes = 32 << 10

// exportFile writes a download whose failure shows in the response, and if possible in the file too.
type exportFile struct {
	w     http.ResponseWriter
	topic string
	// heldBack, if not nil, returns the offsets at which open transactions end the export.
	heldBack func() map[int32]int64
	// pending has what is not sent yet, and ends with a whole line. It is empty only before the first line.
	pending []byte
}

func (f *exportFile) setHeaders() {
	f.w.Header().Set("Content-Type", "application/x-ndjson")
	// A topic's name has no character that needs quoting.
	f.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s.jsonl"`, f.topic))
	f.w.Header().Set("X-Accel-Buffering", "no")
	if f.heldBack != nil && len(f.heldBack()) > 0 {
		f.w.Header().Set("Open-Transactions", positions(f.heldBack(), maxHeaderPositions))
	}
}

// maxHeaderPositions keeps the headers of a response within the buffer of a proxy.
const maxHeaderPositions = 100

// positions lists offsets as PARTITION:OFFSET, up to a limit.
func positions(offsets map[int32]int64, limit int) string {
	var list []string
	for _, partition := range slices.Sorted(maps.Keys(offsets)) {
		list = append(list, fmt.Sprintf("%d:%d", partition, offsets[partition]))
	}
	if len(list) > limit {
		list = append(list[:limit], "...")
	}
	return strings.Join(list, ",")
}

// exportNotice says where open transactions would end the export of a search, or returns "".
func exportNotice(ctx context.Context, search *browse.Search) string {
	const listed, patience = 5, 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	open, _ := search.OpenTransactions(ctx) // the page names unavailable partitions, and the export checks again
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("An open transaction holds back later records in %s. While it stays open, Export ends at "+
		"the last stable offset (%s).", count(int64(len(open)), "partition"), positions(open, listed))
}

// add writes a line, which must be a JSON object.
func (f *exportFile) add(line any) error {
	data, err := json.Marshal(line)
	if err != nil {
		return err
	}
	return f.addLines(append(data, '\n'))
}

// addLines sends the first lines at once, so that the browser shows the download.
func (f *exportFile) addLines(lines []byte) error {
	const lineEnd = "}\n"
	first := len(f.pending) == 0
	f.pending = append(f.pending, lines...)
	if first {
		f.setHeaders()
	} else if len(f.pending) < exportChunkBytes {
		return nil
	}
	// The line's end is held back, so that a connection that breaks between two chunks leaves a malformed file.
	err := f.send(f.pending[:len(f.pending)-len(lineEnd)])
	f.pending = append(f.pending[:0], lineEnd...)
	return err
}

func (f *exportFile) send(chunk []byte) error {
	if _, err := f.w.Write(chunk); err != nil {
		return err
	}
	return http.NewResponseController(f.w).Flush()
}

// finish completes the file. It returns a failure if a page can still show it. Otherwise it names the failure in the
// last line, and aborts the response, so that browsers and curl report it too.
func (f *exportFile) finish(failure error) error {
	if failure != nil && len(f.pending) == 0 {
		return failure
	}
	if failure == nil {
		f.setHeaders()
		f.w.Write(f.pending) // if this fails, so does the end of the response
		return nil
	}
	p := explain(failure)
	// If these writes fail too, the client has gone.
	f.add(serde.JSONIncomplete{Cause: strings.TrimSuffix(p.Message+"; "+p.Hint, "; ")})
	f.send(f.pending)
	panic(http.ErrAbortHandler)
}
