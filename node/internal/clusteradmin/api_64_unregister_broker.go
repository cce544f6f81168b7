package clusteradmin

import (
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// unregisterBroker removes a decommissioned broker (KIP-500), so that it is neither listed nor assigned replicas. A live broker
// is rejected, since it would register again at once. The response waits until other brokers have taken over its vote.
func (s *Service) unregisterBroker(c *core.Request, q *wire.UnregisterBrokerRequest) wire.Message {
	defer c.EndWait(c.BeginWait())
	a := wire.NewUnregisterBrokerResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Alter); a.ErrorCode != wire.ErrNone {
		return a
	}
	var result catalog.Result
	if q.MillraceGone != 0 {
		result = s.declareLost(c, q)
	}
	if q.MillraceGone != adminapi.GoneForReplace && result.Error == wire.ErrNone {
		result = c.ChangeCatalog(catalog.UnregisterBroker{Node: q.BrokerId}, c.ChangeDeadline(0), core.OnCluster(access.Alter))
	}
	if result.Error == wire.ErrNone || result.Error == wire.ErrBrokerIdNotRegistered { // an earlier request may have done it
		waits := s.broker.Store.AwaitVotes(c.ChangeDeadline(0))
		if waits != "" && q.MillraceGone != 0 {
			result = catalog.Result{Error: wire.ErrRequestTimedOut, Message: fmt.Sprintf("broker %d was given up, but stop no other one yet: %s", q.BrokerId, waits)}
		}
	}
	a.ErrorCode, a.ErrorMessage = result.Error, &result.Message
	if a.ErrorCode == wire.ErrBrokerIdNotRegistered {
		a.ErrorMessage = core.NullString(fmt.Sprintf("Broker ID %d is not currently registered", q.BrokerId))
	}
	return a
}

// declareLost declares the broker's data directory lost. It runs before the broker is unregistered.
func (s *Service) declareLost(c *core.Request, q *wire.UnregisterBrokerRequest) catalog.Result {
	deadline := c.ChangeDeadline(0)
	image, failed := c.LinearizableCatalog(deadline)
	if failed.Error != wire.ErrNone {
		return failed
	}
	broker, ok := image.Broker(q.BrokerId)
	if !ok {
		return catalog.Result{Error: wire.ErrBrokerIdNotRegistered}
	}
	if q.MillraceGone == adminapi.GoneForGood {
		if _, result := catalog.Apply(image, image.Index+1, catalog.UnregisterBroker{Node: q.BrokerId}); result.Error != wire.ErrNone {
			return result
		}
	}
	result := loseDirectory(c, image, broker, deadline)
	if result.Error == wire.ErrNone { // a broker with older metadata would reject the new directory
		s.broker.AwaitApplied(result.Index, c.Now().Add(core.ApplyTimeout))
	}
	return result
}

// loseDirectory declares a broker's directory lost, once the controller quorum can do without its vote.
func loseDirectory(c *core.Request, image *catalog.Image, broker *catalog.Broker, deadline host.Instant) catalog.Result {
	command := catalog.LoseDirectory{Node: broker.Node, Directory: broker.Directory}
	_, gone := image.Gone.Get(broker.Directory)
	if _, result := catalog.Apply(image, image.Index+1, command); result.Error != wire.ErrNone {
		return result
	}
	if u, unjoined := c.Broker.Store.Unjoined(image, broker.Node); unjoined {
		return catalog.Result{Error: wire.ErrInvalidRequest, Message: u.Refusal()}
	}
	if !gone {
		if why := c.Broker.Store.AwaitQuorumWithout(broker.Node, deadline); why != "" {
			return catalog.Result{Error: wire.ErrRequestTimedOut, Message: fmt.Sprintf("broker %d is not given up yet: %s", broker.Node, why)}
		}
	}
	return c.ChangeCatalog(command, c.ChangeDeadline(0), core.OnCluster(access.Alter))
}
