package recordcmd

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

// expiryCheck refuses records that the topic's retention would delete at once. It warns once of those that
// expire soon.
type expiryCheck struct {
	session *cli.Session
	// expiry is a function because a missing topic costs another request, which only records with timestamps need.
	expiry   func() recopy.Expiry
	accepted bool
	warned   atomic.Bool
}

func newExpiryCheck(ctx context.Context, s *cli.Session, o *produceOptions, topic kadm.ResourceConfig) *expiryCheck {
	topic.Name = o.topic
	return &expiryCheck{session: s, accepted: o.acceptExpired, expiry: sync.OnceValue(func() recopy.Expiry {
		if errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
			topic.Configs = newTopicConfigs(ctx, s, topic.Name)
		}
		return recopy.ExpiryOf(topic, time.Now())
	})}
}

// newTopicConfigs returns the configs that a topic gets if the records create it, or nil if they are unknown.
func newTopicConfigs(ctx context.Context, s *cli.Session, name string) []kadm.Config {
	ctx, cancel := context.WithTimeout(ctx, s.OptionalTimeout())
	defer cancel()
	c, err := s.Connect(ctx)
	if err != nil {
		return nil
	}
	defer c.Close()
	validated, _ := kadm.NewClient(c).ValidateCreateTopics(ctx, -1, -1, nil, name) // a failure has no configs
	return slices.Collect(maps.Values(validated[name].Configs))
}

// check takes the timestamp of a record before it is sent. It is safe for concurrent use.
func (e *expiryCheck) check(timestamp time.Time) error {
	if e.accepted || timestamp.UnixMilli() < 0 {
		return nil
	}
	expiry := e.expiry()
	if expiry.Affects(timestamp) {
		return &admin.Error{Kind: admin.Rejected, Message: expiry.Risk() + ", or add --accept-expired"}
	}
	if expiry.IsNear(timestamp) && !e.warned.Swap(true) {
		cli.Printf(e.session.Err, "warning: %s\n", expiry.Warning())
	}
	return nil
}
