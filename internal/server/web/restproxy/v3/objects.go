package v3

import (
	"encoding/json"
	"errors"
	"io"

	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
)

// pieceBytes is how much of a stream is read at once. So much of an object is not charged until it is complete.
const pieceBytes = 16 << 10

// objectReader decodes the JSON objects of a stream, and charges each to its own hold while it arrives.
type objectReader struct {
	body    io.Reader
	decoder *json.Decoder
	// hold and read are those of the current object.
	hold *memory.Hold
	read int
}

// next decodes an object. After an error, more reports whether the start of the next one is known.
func (o *objectReader) next(q *produceRequest, hold *memory.Hold) (size int, more bool, _ error) {
	if o.decoder == nil {
		o.decoder = json.NewDecoder(o)
		o.decoder.DisallowUnknownFields()
	}
	o.hold, o.read = hold, 0
	start := o.decoder.InputOffset()
	err := o.decoder.Decode(q)
	size = int(o.decoder.InputOffset() - start)
	if o.read > pieceBytes { // an idle stream would keep the decoder's large buffer
		ahead, _ := io.ReadAll(o.decoder.Buffered()) // it reads from memory
		o.body, o.decoder = prepend(ahead, o.body), nil
	}
	if err == io.EOF {
		return 0, false, err
	}
	if busy := hold.Grow(memory.RecordBytes + memory.Copies*min(size, pieceBytes)); busy != nil {
		return size, false, busy
	}
	if err != nil {
		_, syntax := errors.AsType[*json.SyntaxError](err)
		return size, !syntax && size > 0, rest.BadJSON(err, 400)
	}
	return size, true, nil
}

// Read is for the decoder. It fails an object that needs more than rest.MaxBody bytes.
func (o *objectReader) Read(p []byte) (int, error) {
	if o.read >= rest.MaxBody {
		return 0, rest.Errorf(413, "a record's JSON exceeds %d bytes", rest.MaxBody)
	}
	n, err := o.body.Read(p[:min(len(p), pieceBytes)])
	if o.read += n; o.read > pieceBytes && n > 0 {
		// The decoder's buffer may be twice as large as its content.
		if busy := o.hold.GrowAndReceive((memory.Copies + 1) * n); busy != nil {
			return 0, rest.Explain(busy)
		}
	}
	if errors.Is(err, memory.ErrSlowClient) {
		return n, rest.Explain(err)
	}
	return n, err
}

// prefixed is a body after bytes that were read ahead.
type prefixed struct {
	prefix []byte
	rest   io.Reader
}

// prepend does not nest readers, however often it is called for a stream.
func prepend(prefix []byte, body io.Reader) io.Reader {
	if p, ok := body.(*prefixed); ok {
		return &prefixed{append(prefix, p.prefix...), p.rest}
	}
	return &prefixed{prefix, body}
}

func (p *prefixed) Read(into []byte) (int, error) {
	if len(p.prefix) == 0 {
		return p.rest.Read(into)
	}
	n := copy(into, p.prefix)
	p.prefix = p.prefix[n:]
	return n, nil
}
