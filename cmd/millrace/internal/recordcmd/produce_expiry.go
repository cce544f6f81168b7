package recordcmd

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/recopy"
)

// expiryWarning warns once of records that the topic's retention may soon delete.
type expiryWarning struct {
	session *cli.Session
	began   time.Time

	mu     sync.Mutex
	expiry recopy.Expiry
	// oldest is the earliest timestamp so far, or began.
	oldest            time.Time
	described, warned bool
}

func newExpiryWarning(s *cli.Session, topic kadm.ResourceConfig) *expiryWarning {
	now := time.Now()
	return &expiryWarning{
		session: s, began: now, oldest: now, expiry: recopy.ExpiryOf(topic, now), described: len(topic.Configs) > 0,
	}
}

// observe takes the timestamp of a record before it is sent.
func (w *expiryWarning) observe(timestamp time.Time) {
	if timestamp.UnixMilli() < 0 {
		return // the record has none of its own
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if timestamp.Before(w.oldest) {
		w.oldest = timestamp
		w.warn()
	}
}

// finish covers a topic that the records have created, whose retention was unknown before.
func (w *expiryWarning) finish(ctx context.Context, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.described || !w.oldest.Before(w.began) {
		return
	}
	if topic, err := describeTopic(ctx, w.session, name); err == nil {
		w.expiry = recopy.ExpiryOf(topic, time.Now())
		w.warn()
	}
}

func (w *expiryWarning) warn() {
	if !w.warned && w.expiry.Affects(w.oldest) {
		w.warned = true
		cli.Printf(w.session.Err, "warning: %s\n", w.expiry.Risk())
	}
}
