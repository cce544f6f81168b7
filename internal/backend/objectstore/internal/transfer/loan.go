package transfer

import (
	"context"
	"io"
	"sync"
)

// Loan is a caller's buffer, which goroutines that outlive the call must no longer touch.
type Loan struct {
	mu   sync.Mutex
	data []byte
}

// NewLoan lends a buffer until End is called.
func NewLoan(data []byte) *Loan { return &Loan{data: data} }

// ReadAt implements io.ReaderAt.
func (l *Loan) ReadAt(p []byte, at int64) (int, error) {
	return l.use(func() int { return copy(p, l.data[at:]) })
}

// WriteAt implements io.WriterAt.
func (l *Loan) WriteAt(p []byte, at int64) (int, error) {
	return l.use(func() int { return copy(l.data[at:], p) })
}

func (l *Loan) use(do func() int) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.data == nil {
		return 0, context.Canceled
	}
	return do(), nil
}

// End takes the buffer back.
func (l *Loan) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.data = nil
}

// Lend returns a reader of data that fails once end was called.
func Lend(data []byte) (r *io.SectionReader, end func()) {
	l := NewLoan(data)
	return io.NewSectionReader(l, 0, int64(len(data))), l.End
}
