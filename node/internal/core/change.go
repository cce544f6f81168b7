package core

import (
	"errors"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// ResultError returns the error of a metadata change, or nil.
func ResultError(r catalog.Result) error {
	if r.Error == wire.ErrNone {
		return nil
	}
	return &adminapi.Error{Code: r.Error, Message: r.Message}
}

// Latest returns an image with every acknowledged change of the cluster metadata.
func (b *Broker) Latest() (*catalog.Image, error) {
	image, code := b.Store.ReadCatalog(b.Host.Clock.Now().Add(2 * time.Second))
	if code != wire.ErrNone {
		return nil, errors.New("the cluster has no reachable controller")
	}
	return image, nil
}

// Change changes the cluster metadata on the broker's own behalf.
func (b *Broker) Change(c catalog.Command) error {
	return ResultError(b.Store.Change(c, b.Host.Clock.Now().Add(5*time.Second)))
}

// AwaitEntry waits for a request to a shard for as long as this broker leads it in the same term. If the outcome is unknown
// then, it is decided before the shard serves again.
func AwaitEntry(g *tasks.Group, s *shard.Shard, pending *shard.Pending) error {
	for term := s.Status().Term; ; {
		if r, ok := tasks.Await(g, pending, 100*time.Millisecond); ok {
			return ResultError(catalog.Result{Error: r.Error, Message: r.Message})
		}
		status := s.Status()
		if g.Stopped() {
			return tasks.ErrStopped
		} else if !status.Serving || status.Term != term {
			return wire.ErrNotLeaderOrFollower
		}
	}
}

// Outcome is the error part of the response to an admin call or a peer call.
type Outcome = adminapi.Outcome

// OutcomeOf converts an error, which may be nil.
func OutcomeOf(err error) Outcome { return adminapi.OutcomeOf(err) }
