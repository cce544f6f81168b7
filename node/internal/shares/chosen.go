package shares

import (
	"fmt"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
)

// choose validates and adopts the tagged fields of a request, which package httpmember describes.
func (r *request) choose(lockMs, delayField int64, holder string) (code wire.ErrorCode, why string) {
	if lockMs == 0 && delayField == 0 && holder == "" {
		return wire.ErrNone, ""
	}
	switch {
	case !r.sessionless():
		return wire.ErrInvalidRequest, "a member with a share session cannot choose its times"
	case holder != "" && !httpmember.BelongsTo(holder, r.Principal.User(), r.member.Group):
		return wire.ErrGroupAuthorizationFailed, "the holder belongs to another user or group"
	case lockMs != 0 && (lockMs < httpmember.MinLock.Milliseconds() || lockMs > httpmember.MaxLock.Milliseconds()):
		return wire.ErrInvalidRequest, "the lock is out of range"
	case delayField < 0 || delayField-1 > httpmember.MaxDelay.Milliseconds():
		return wire.ErrInvalidRequest, "the delay is out of range"
	}
	r.holder = holder
	r.times.Lock = time.Duration(lockMs) * time.Millisecond
	if delayField > 0 {
		r.times.Delay = new(time.Duration(delayField-1) * time.Millisecond)
	}
	if why := r.exceededMaximum(); why != "" {
		return wire.ErrPolicyViolation, why
	}
	return wire.ErrNone, ""
}

// exceededMaximum names the maximum that the chosen times exceed, or returns "". Only one that an operator has set
// counts, since the defaults are meant for Kafka's clients.
func (r *request) exceededMaximum() string {
	if layers := r.Broker.Layers(r.image); r.times.Lock > 0 && layers.Set(maxLockConfig) {
		if limit := layers.Duration(maxLockConfig); r.times.Lock > limit {
			return fmt.Sprintf("lock must be at most %v, the broker's %s", limit, maxLockConfig)
		}
	}
	if g := groupConfig(r.Broker, r.image, r.member.Group); r.times.Delay != nil && g.Overrides(maxBackoffConfig) {
		if limit := g.Duration(maxBackoffConfig); *r.times.Delay > limit {
			return fmt.Sprintf("delay must be at most %v, the group's %s", limit, maxBackoffConfig)
		}
	}
	return ""
}

// setWall gives a queue the wall time. It reads the instant last, so that a pause cannot shorten an inherited timer.
func (l *leader) setWall(q *ledQueue) {
	clock := l.broker.Host.Clock
	q.state.SetWall(clock.Wall(), clock.Now())
}
