package memory

import (
	"fmt"
	"io"
)

const (
	// Copies is how often a request holds the bytes of its body: as they arrived, parsed, and in a Kafka request.
	Copies = 3
	// RecordBytes is the memory of a record and its outcome, besides its data.
	RecordBytes = 320
	// valueBytes is the memory of an entry of a list, such as a header or an ACL, which may take two bytes in a body.
	valueBytes = 192
	// MaxValues limits the entries of the lists in one body or record. A text of 1 MiB cannot have more.
	MaxValues = 1 << 19
	// smallBytes may exist while their hold waits.
	smallBytes = 16 << 10
)

// ErrTooManyValues is the error for more than MaxValues.
var ErrTooManyValues = fmt.Errorf("it has more than %d values", MaxValues)

// Hold is memory that is released together. One goroutine uses it at a time.
type Hold struct {
	account *Account
	// size is the total. Unless the hold has left the budget, that is the sum of its free and its charged bytes.
	size, free, charged int
	order               uint64
	queued, receiving   bool
	// slow counts the checks that found the hold at its client while others were waiting.
	slow int
}

// Grow charges bytes that the caller is about to allocate. It waits for them, and returns ErrBusy after ten seconds or
// when the request ends. It also ends a wait for the client.
func (h *Hold) Grow(bytes int) error { return h.grow(bytes, false) }

func (h *Hold) grow(bytes int, receiving bool) error {
	b := h.account.budget
	b.mu.Lock()
	h.setReceiving(receiving)
	w := b.request(h, bytes)
	b.mu.Unlock()
	if w == nil {
		return nil
	}
	return b.await(h.account.ctx, w)
}

func (h *Hold) setReceiving(receiving bool) {
	a := h.account
	switch {
	case receiving == h.receiving:
	case receiving && !a.closed:
		a.budget.atClient[h] = Receiving
	default:
		delete(a.budget.atClient, h)
	}
	h.receiving = receiving
}

// GrowValues is Grow for the entries of lists that the caller is about to parse. It may return ErrTooManyValues.
func (h *Hold) GrowValues(count int) error {
	if count > MaxValues {
		return ErrTooManyValues
	}
	return h.Grow(valueBytes * count)
}

// GrowAndReceive is Grow before a read of the body. Until the next Grow or Release, the request may be interrupted.
func (h *Hold) GrowAndReceive(bytes int) error { return h.grow(bytes, true) }

// Adopt charges bytes that exist already, because their number could not be known, such as the defaults of a schema.
// Unless they are few it does not wait, since all requests could keep such bytes meanwhile.
func (h *Hold) Adopt(bytes int) error {
	switch {
	case bytes <= 0:
		return nil
	case bytes <= smallBytes:
		return h.Grow(bytes)
	}
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.take(h, bytes, true) {
		return ErrBusy
	}
	b.serve()
	return nil
}

// Keep raises the hold to a total, for data that is kept while more of the body arrives. It reports whether the budget
// has room, and neither waits nor leaves the budget. The request may be interrupted unless it soon calls Keep again.
func (h *Hold) Keep(total int) bool {
	b := h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	h.slow = 0
	h.setReceiving(true)
	more := total - h.size
	if more <= 0 || h.account.closed {
		return true
	}
	if b.used+more > b.limit {
		return false
	}
	b.charge(h, more)
	h.size = total
	return true
}

// Release returns the memory. The hold can be used again.
func (h *Hold) Release() {
	a, b := h.account, h.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if a.closed {
		return
	}
	h.setReceiving(false)
	b.charge(h, -h.charged)
	a.freeUsed -= h.free
	if b.exempt == h {
		b.exempt = nil
	}
	*h = Hold{account: a}
	b.serveFree(a)
	b.serve()
}

// Append appends a piece of the body to a buffer whose capacity the hold covers. The caller then reads on, as after
// GrowAndReceive.
func (h *Hold) Append(buffer, piece []byte) ([]byte, error) {
	if need := len(buffer) + len(piece); need > cap(buffer) {
		var err error
		if buffer, err = h.enlarge(buffer, max(need, 2*cap(buffer))); err != nil {
			return nil, err
		}
	}
	return append(buffer, piece...), nil
}

func (h *Hold) enlarge(buffer []byte, capacity int) ([]byte, error) {
	if err := h.GrowAndReceive(capacity - cap(buffer)); err != nil {
		return nil, err
	}
	return append(make([]byte, 0, capacity), buffer...), nil
}

// ReadAll reads a body up to its end, or one byte beyond a limit, and charges its Copies. The length is -1 if it is
// unknown. Memory is charged as the bytes arrive, so a client takes none by announcing a length.
func (h *Hold) ReadAll(body io.Reader, length int64, limit int) ([]byte, error) {
	const firstBytes, growth = 32 << 10, 4
	var data []byte
	for len(data) <= limit {
		if len(data) == cap(data) {
			capacity := min(max(growth*len(data), firstBytes), limit+1)
			if int64(len(data)) <= length { // a converted text may be longer
				capacity = int(min(int64(capacity), length+1))
			}
			var err error
			if data, err = h.enlarge(data, capacity); err != nil {
				return nil, err
			}
		}
		n, err := body.Read(data[len(data):cap(data)])
		data = data[:len(data)+n]
		if err == io.EOF {
			return data, h.Grow(max(Copies*len(data)-cap(data), 0))
		}
		if err != nil {
			return nil, err
		}
	}
	return data, nil
}
