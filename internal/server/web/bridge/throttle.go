package bridge

import (
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Kind tells shared clients, which produce, from those of Pool.New, which mostly consume. Their throttles are kept apart, as the
// quotas for the two directions are.
type Kind int8

// The kinds of clients.
const (
	Shared Kind = iota
	Own
)

// throttles remembers until when brokers have throttled each user. It outlives clients: a new connection is not muted, so a client
// that reconnects could otherwise exceed its quota.
type throttles struct {
	mu    sync.Mutex
	until map[throttleKey]time.Time
	swept time.Time
}

type throttleKey struct {
	user string
	kind Kind
}

type throttleHook struct {
	all *throttles
	key throttleKey
}

func (h throttleHook) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, _ bool) {
	t, now := h.all, time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.swept) > time.Minute {
		t.swept = now
		maps.DeleteFunc(t.until, func(_ throttleKey, until time.Time) bool { return until.Before(now) })
	}
	if until := now.Add(pause); until.After(t.until[h.key]) {
		t.until[h.key] = until
	}
}

// Throttled returns for how long the brokers have throttled a user's clients of one kind.
func (p *Pool) Throttled(user string, kind Kind) time.Duration {
	t := &p.throttles
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(time.Until(t.until[throttleKey{user, kind}]), 0)
}
