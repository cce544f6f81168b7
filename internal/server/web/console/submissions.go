package console

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
)

// token identifies one display of a form. Only the console that has issued it knows whether it was submitted.
type token struct {
	broker int32
	// run tells the processes of a broker apart, and serial counts the tokens of one.
	run, serial uint64
}

const tokenFormat = "%d.%x.%d"

func (t token) String() string { return fmt.Sprintf(tokenFormat, t.broker, t.run, t.serial) }

// parseToken returns the zero token for a malformed text.
func parseToken(text string) (t token) {
	if _, err := fmt.Sscanf(text, tokenFormat, &t.broker, &t.run, &t.serial); err != nil {
		return token{}
	}
	return t
}

type submissionKey [sha256.Size]byte

// submission is the first POST with some token and values.
type submission struct {
	key    submissionKey
	serial uint64
	// done is closed when the handler has returned. The response is then nil if it was too large to keep, or if the
	// handler has panicked.
	done     chan struct{}
	response *response
	size     int
	kept     bool
}

const (
	// maxKeptBytes limits the memory of finished submissions. It has room for about 4,000 successful ones.
	maxKeptBytes = 4 << 20
	// maxResponseBytes limits one response. Only a failure's page can be larger, since it has the form's values.
	maxResponseBytes = 128 << 10
	// submissionBytes is the memory of a submission besides the texts of its response.
	submissionBytes = 900
)

// submissions issues the tokens of one console, and remembers the submissions that may have changed something.
type submissions struct {
	run uint64

	mu     sync.Mutex
	issued uint64
	byKey  map[submissionKey]*submission
	// finished are those of byKey that are done, the oldest first, and size is their memory.
	finished []*submission
	size     int
	// discarded is the highest serial of which a submission was discarded. A token up to it may have been used.
	discarded uint64
}

func newSubmissions() *submissions {
	return &submissions{run: rand.Uint64(), byKey: map[submissionKey]*submission{}}
}

func (all *submissions) issue(broker int32) token {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.issued++
	return token{broker, all.run, all.issued}
}

var errUnknownToken = &problem{http.StatusConflict,
	"this form is too old, or its broker has restarted, so it is unknown whether it was submitted before",
	"nothing was done this time; check before you submit it again"}

// begin returns the submission with a key. If it is the first, the caller runs it and calls finish. Otherwise it is
// done. The error is errUnknownToken or the context's.
func (all *submissions) begin(ctx context.Context, t token, key submissionKey) (_ *submission, first bool, _ error) {
	for {
		s, first, err := all.findOrAdd(t, key)
		if first || err != nil {
			return s, first, err
		}
		select {
		case <-ctx.Done():
			return nil, false, ctx.Err()
		case <-s.done:
		}
		if s.kept {
			return s, false, nil
		}
	}
}

func (all *submissions) findOrAdd(t token, key submissionKey) (_ *submission, added bool, _ error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byKey[key]; s != nil {
		return s, false, nil
	}
	if t.run != all.run || t.serial <= all.discarded || t.serial > all.issued {
		return nil, false, errUnknownToken
	}
	all.byKey[key] = &submission{key: key, serial: t.serial, done: make(chan struct{})}
	return all.byKey[key], true, nil
}

// finish ends a submission. One that has changed nothing, such as a preview, is not kept, and its repeats run again.
func (all *submissions) finish(s *submission, r *response, keep bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	defer close(s.done)
	if !keep {
		delete(all.byKey, s.key)
		return
	}
	s.kept, s.size = true, submissionBytes
	if r.status != 0 && r.size() <= maxResponseBytes {
		s.response, s.size = r, s.size+r.size()
	}
	all.finished, all.size = append(all.finished, s), all.size+s.size
	for all.size > maxKeptBytes {
		oldest := all.finished[0]
		all.finished[0], all.finished = nil, all.finished[1:]
		all.size, all.discarded = all.size-oldest.size, max(all.discarded, oldest.serial)
		delete(all.byKey, oldest.key)
	}
}
