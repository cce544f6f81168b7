package v2

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/rest"
	"millrace/internal/server/web/restproxy/consumer"
)

const (
	// maxWait leaves time to respond within the server's limit for a request.
	maxWait    = 45 * time.Second
	chunkBytes = 64 << 10
)

// query returns a numeric parameter. As in Confluent's proxy, a negative one selects the default.
func (c call) query(name string, otherwise, limit int64) (int64, error) {
	n, err := strconv.ParseInt(cmp.Or(c.URL.Query().Get(name), "-1"), 10, 64)
	if err != nil {
		return 0, rest.Errorf(400, "the parameter %s must be an integer", name)
	}
	if n < 0 {
		n = otherwise
	}
	return min(n, limit), nil
}

func (a *api) records(c call, in *instance) (any, error) {
	if c.Method == http.MethodHead {
		return nil, rest.Errorf(405, "HEAD would consume records without delivering them; use GET")
	}
	if formats, _ := accepted(c.Request); len(formats) > 0 && !slices.Contains(formats, in.format) {
		return nil, rest.Errorf(40601, "the instance has the format %s, but the Accept header asks for %s", in.format, formats[0])
	}
	timeout, badTimeout := c.query("timeout", in.timeout.Milliseconds(), maxWait.Milliseconds())
	maxBytes, badSize := c.query("max_bytes", consumer.MaxBytes, consumer.MaxBytes)
	if err := cmp.Or(badTimeout, badSize, rest.CheckQuota(c.user)); err != nil {
		return nil, err
	}
	w := recordWriter{call: c, format: in.format, decoder: a.registry.Decoder(c.user), options: a.decoding}
	defer w.lease.Release()
	return written{}, in.Poll(c.Context(), c.user, time.Duration(timeout)*time.Millisecond, int(maxBytes), w.deliver)
}

// recordWriter writes one response.
type recordWriter struct {
	call
	format  string
	decoder *serde.Decoder
	options schema.Options
	lease   schema.Lease
}

// deliver sends the records before the first that cannot be decoded. That one fails the response in which it comes first.
func (w *recordWriter) deliver(records []*kgo.Record) (n int, err error) {
	if err := w.Context().Err(); err != nil {
		return 0, err
	}
	w.w.Header().Set("Content-Type", "application/vnd.kafka."+w.format+".v2+json")
	out, start := []byte{'['}, time.Now()
	for _, r := range records {
		longer, err := w.appendRecord(out, r, n > 0)
		if err != nil && n == 0 {
			return 0, err
		} else if err != nil {
			break
		}
		if out, n = longer, n+1; len(out) >= chunkBytes {
			if _, err := w.w.Write(out); err != nil {
				return 0, nil // the client has left
			}
			out = out[:0]
			if time.Since(start) > 5*time.Second {
				break
			}
		}
	}
	// After a flush the response is chunked, so the client sees its end only once the positions have advanced.
	if _, err := w.w.Write(append(out, ']')); err != nil || w.Context().Err() != nil || http.NewResponseController(w.w).Flush() != nil {
		return 0, nil
	}
	return n, nil
}

func (w *recordWriter) appendRecord(out []byte, r *kgo.Record, comma bool) ([]byte, error) {
	if comma {
		out = append(out, ',')
	}
	out = append(append(append(out, `{"topic":"`...), r.Topic...), `","key":`...) // topic names need no escaping
	withKey, err := w.appendData(out, r, serde.Key)
	if err != nil && (w.format == "json" || rest.Explain(err).Status() == http.StatusServiceUnavailable) {
		return nil, w.undecodable(r, "key", err)
	} else if err != nil {
		withKey = appendBase64(out, r.Key) // keys often have no schema
	}
	if out, err = w.appendData(append(withKey, `,"value":`...), r, serde.Value); err != nil {
		return nil, w.undecodable(r, "value", err)
	}
	out = strconv.AppendInt(append(out, `,"partition":`...), int64(r.Partition), 10)
	out = strconv.AppendInt(append(out, `,"offset":`...), r.Offset, 10)
	out = strconv.AppendInt(append(out, `,"timestamp":`...), r.Timestamp.UnixMilli(), 10)
	return append(out, '}'), nil
}

func (w *recordWriter) undecodable(r *kgo.Record, part string, err error) error {
	if rest.Explain(err).Status() == http.StatusServiceUnavailable {
		return err
	}
	return rest.Errorf(422, "%s deserialization error for format %s at offset %d of %s-%d: %v; to skip the record, set the position to %d",
		part, w.format, r.Offset, r.Topic, r.Partition, err, r.Offset+1)
}

func appendBase64(out, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(out, '"'), data), '"')
}

func (w *recordWriter) appendData(out []byte, r *kgo.Record, part serde.Part) ([]byte, error) {
	data := part.Of(r)
	switch {
	case data == nil, len(data) == 0 && w.format == "json":
		return append(out, "null"...), nil
	case w.format == "binary":
		return appendBase64(out, data), nil
	case w.format == "json":
		if !rest.ValidJSON(data) {
			return nil, errors.New("not valid JSON")
		}
		return append(out, data...), nil
	}
	decoded, err := w.decoder.DecodeLeased(w.Context(), r, part, w.options, &w.lease)
	if len(data) == 0 && errors.Is(err, serde.ErrNoSchema) {
		return append(out, "null"...), nil
	}
	out = append(out, decoded.JSON...)
	if decoded.Schema.Guessed {
		out = appendBase64(append(out, `,"`+part+`_guessed":true,"`+part+`_bytes":`...), data)
	}
	if violation := decoded.Violation(); violation != "" {
		out, _ = document.AppendQuoted(append(out, `,"`+part+`_violation":`...), violation, document.HTMLSafe)
	}
	return out, err
}
