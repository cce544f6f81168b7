package recordapi

import (
	"bufio"
	"cmp"
	"io"
	"net/http"
	"strconv"
	"time"

	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/textfile"
)

const (
	// An upload reads ahead by at most this much while a batch is being written.
	batchRecords = 2000
	batchBytes   = 512 << 10

	// The response is held back so that its status can report a failure: up to heldBytes, and while the next record of a body of
	// known length arrives within sizedPatience. That of a chunked body begins chunkedPatience after the first outcome.
	heldBytes       = 4 << 20
	sizedPatience   = time.Second
	chunkedPatience = 50 * time.Millisecond

	failedField = "Failed-Records"
)

func (w *writer) newLineReader() *lineReader {
	return &lineReader{in: bufio.NewReaderSize(textfile.NewReader(w.Body), 16<<10), limit: w.maxText()}
}

// readItem returns the next line's record or error, or nil at the end of the body. It charges the shared hold, or if
// that is nil, the item's own.
func (w *writer) readItem(in *lineReader, shared *memory.Hold) *item {
	it := &item{hold: w.user.Memory().NewHold()}
	w.hold = cmp.Or(shared, &it.hold)
	text, err := in.next(w.hold)
	it.number = in.number
	switch {
	case err == io.EOF:
		return nil
	case err == errLongLine:
		it.err = w.tooLarge(in.limit)
	case err != nil:
		it.err = refuse(http.StatusServiceUnavailable, "the body was read only up to this record: %v", err)
	default:
		it.record, it.ofPage, it.err = w.parseLine(text)
	}
	r := it.record
	if it.err == nil {
		if r.Partition == anyPartition {
			r.Partition = w.partition
		}
		if r.Key == nil {
			r.Key = w.key
		}
		if it.size() > w.maxRecord {
			it.err = w.tooLarge(w.maxRecord)
		} else { // a batch repeats the request's key and headers for each record
			it.err = w.hold.Adopt(it.size() - memory.RecordBytes - (memory.Copies-1)*len(text))
		}
	}
	if it.err != nil {
		it.record = nil
	}
	return it
}

// endsUpload reports whether the item's error is one after which no further line is read.
func (it *item) endsUpload() bool {
	return it.err != nil && explain(it.err).Status == http.StatusServiceUnavailable
}

// readAhead sends the body's items until that ends or fails, or stop is closed. After batchBytes it sends nil, and waits until the
// receiver has taken that and sends on resume.
func (w *writer) readAhead(items chan<- *item, resume, stop <-chan struct{}) {
	defer close(items)
	in, size := w.newLineReader(), 0
	for it := w.readItem(in, nil); it != nil; it = w.readItem(in, nil) {
		last := it.endsUpload()
		size += it.size()
		items <- it
		if last {
			return
		}
		if size >= batchBytes {
			items <- nil
			select {
			case <-resume:
			case <-stop:
			}
			size = 0
		}
		select {
		case <-stop:
			return
		default:
		}
	}
}

// upload writes the lines of the body, and responds with a line for each, in order.
func (w *writer) upload() error {
	out := &outcomes{w: w.w, control: http.NewResponseController(w.w), whole: !w.ProtoAtLeast(1, 1)}
	out.hold = w.user.Memory().NewHold()
	_ = out.control.EnableFullDuplex() // HTTP/2 needs none
	items, resume, stop := make(chan *item, batchRecords), make(chan struct{}, 1), make(chan struct{})
	go w.readAhead(items, resume, stop)
	complete := w.writeItems(items, resume, out)
	close(stop)
	if !complete {
		w.w.Header().Set("Connection", "close")
		_ = out.control.SetReadDeadline(time.Now()) // wakes readAhead
	}
	for it := range items {
		if it != nil {
			it.hold.Release()
		}
	}
	if complete && out.last == 0 {
		return invalid("the body has no record")
	}
	if !complete {
		status, cause := http.StatusServiceUnavailable, "the upload ends after a failure"
		if out.packed.isFull() {
			status, cause = http.StatusRequestEntityTooLarge, "an upload of more records needs HTTP/1.1"
		}
		out.add(&item{number: out.last + 1, err: refuse(status, "%s; nothing from this line on was written", cause)})
	}
	bodyRead := complete && !out.cutOff
	if err := w.verifyUpload(); err != nil {
		out.add(&item{number: out.last + 1, err: err})
	}
	out.finish(bodyRead)
	return nil
}

// writeItems reports whether it has reached the end of the items.
func (w *writer) writeItems(items <-chan *item, resume chan<- struct{}, out *outcomes) bool {
	var impatient <-chan time.Time
	for {
		select {
		case it, more := <-items:
			if !more {
				return true
			}
			w.judge(takeArrived(it, items, resume))
			w.awaitLines(items, resume)
		case <-impatient:
			out.streaming = true
		}
		batch := w.guard.release()
		healthy := w.writeGuarded(batch)
		for _, it := range batch {
			out.add(it)
			it.hold.Release()
		}
		switch {
		case !healthy:
			return false
		case out.whole:
			if len(out.buffer) >= heldBytes {
				out.packed.add(out.buffer)
				out.buffer = out.buffer[:0]
			}
			if out.packed.isFull() || !out.keep() {
				return false
			}
		case out.streaming || len(out.buffer) >= heldBytes || !out.keep():
			impatient = nil
			if out.flush() != nil {
				return false
			}
		case w.ContentLength >= 0:
			impatient = time.After(sizedPatience)
		case impatient == nil:
			impatient = time.After(chunkedPatience)
		}
	}
}

// takeArrived returns an item that was received, and those that have arrived with it.
func takeArrived(it *item, items <-chan *item, resume chan<- struct{}) (batch []*item) {
	for n := len(items); it != nil; n, it = n-1, <-items {
		batch = append(batch, it)
		if n == 0 {
			return batch
		}
	}
	resume <- struct{}{}
	return batch
}

// awaitLines receives items for as long as the guard needs them to judge earlier ones, and the client sends them.
func (w *writer) awaitLines(items <-chan *item, resume chan<- struct{}) {
	for began := time.Now(); w.guard.awaitsLines() && time.Since(began) < undecidedTime; {
		select {
		case it, more := <-items:
			if !more {
				return
			}
			w.judge(takeArrived(it, items, resume))
		case <-time.After(undecidedPatience):
			return
		}
	}
}

// outcomes is the response to an upload.
type outcomes struct {
	w       http.ResponseWriter
	control *http.ResponseController
	buffer  []byte
	// hold covers the lines that are held back.
	hold memory.Hold
	// whole holds the response back to its end, for HTTP/1.0. packed then has the lines before those of buffer.
	whole  bool
	packed packedLines
	// streaming ends the holding back. begun is set once the status has been sent.
	streaming, begun bool
	// refused means that the status reports a failure.
	refused bool
	// cutOff means that the last record has failed in a way that ends the reading of the body.
	cutOff bool
	// last is the number of the last record.
	last, failed int
	firstFailure *failure
}

func (o *outcomes) add(it *item) {
	o.buffer, o.last, o.cutOff = it.appendOutcome(o.buffer), it.number, it.endsUpload()
	if it.err != nil {
		o.failed++
		o.firstFailure = cmp.Or(o.firstFailure, explain(it.err))
	}
}

// keep reports whether there is memory to hold the lines back.
func (o *outcomes) keep() bool {
	const uncharged = 16 << 10
	size := cap(o.buffer) + o.packed.size()
	return size <= uncharged || o.hold.Keep(size)
}

func (o *outcomes) write() error {
	h := o.w.Header()
	if !o.begun {
		o.begun = true
		h.Set("Content-Type", linesType)
		if o.firstFailure != nil {
			o.refused = true
			o.firstFailure.setRetryAfter(h)
			o.w.WriteHeader(o.firstFailure.Status)
		}
	}
	if err := o.packed.writeTo(o.w); err != nil {
		return err
	}
	_, err := o.w.Write(o.buffer)
	o.buffer = nil
	o.hold.Release()
	return err
}

func (o *outcomes) flush() error {
	o.streaming = true
	if !o.begun {
		o.w.Header().Set("Trailer", failedField)
		o.w.Header().Set("X-Accel-Buffering", "no")
	}
	if err := o.write(); err != nil {
		return err
	}
	return o.control.Flush()
}

// finish sends the number of failures as a header, or as a trailer if the response has begun. It aborts a response
// whose status has missed them.
func (o *outcomes) finish(bodyRead bool) {
	o.w.Header().Set(failedField, strconv.Itoa(o.failed))
	_ = o.write() // it fails only if the client has left
	if o.failed > 0 && !o.refused {
		rest.AbortUpload(o.w, bodyRead)
	}
}
