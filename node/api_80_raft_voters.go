package node

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// addRaftVoter gives a broker a vote in the catalog (KIP-853). Every broker has a replica of it, so that nothing but the vote changes;
// where it listens is known from its registration. The answer comes when the change is through, whatever version 1 asks for.
func addRaftVoter(b *Broker, c *call, q *wire.AddRaftVoterRequest) wire.Message {
	a := wire.NewAddRaftVoterResponse()
	deadline := c.changeDeadline(q.TimeoutMs)
	a.ErrorCode, a.ErrorMessage = setVoter(b, c, q.ClusterId, q.VoterId, q.VoterDirectoryId, true, deadline)
	return a
}

// removeRaftVoter takes the vote away again. The broker goes on reading the catalog.
func removeRaftVoter(b *Broker, c *call, q *wire.RemoveRaftVoterRequest) wire.Message {
	a := wire.NewRemoveRaftVoterResponse()
	a.ErrorCode, a.ErrorMessage = setVoter(b, c, q.ClusterId, q.VoterId, q.VoterDirectoryId, false, c.changeDeadline(0))
	return a
}

func setVoter(b *Broker, c *call, cluster *string, node int32, directory wire.UUID, vote bool, deadline host.Instant) (wire.ErrorCode, *string) {
	defer c.endWait(c.beginWait())
	if code, message := c.deniedCluster(access.Alter); code != wire.ErrNone {
		return code, message
	}
	if own := b.set.Catalog().ClusterID; cluster != nil && *cluster != own {
		return wire.ErrInconsistentClusterId, text(fmt.Sprintf("the cluster is %s, not %s", own, *cluster))
	}
	code, message := store.SetVoter(b.set, node, catalog.ID(directory), vote, deadline)
	if code == wire.ErrNone {
		change := "voter %d removed from the controller quorum"
		if vote {
			change = "voter %d added to the controller quorum"
		}
		c.audit(onCluster(access.Alter), fmt.Sprintf(change, node))
	}
	return code, text(message)
}

// What an UnregisterBroker of Millrace's own commands says about the broker's data directory.
const (
	// GoneForReplace gives the directory up: the broker can come back with an empty one, and stays registered.
	GoneForReplace = 1
	// GoneForGood gives the directory up and forgets the broker.
	GoneForGood = 2
)

// giveUp does what an UnregisterBroker says about the broker's directory, before the broker is forgotten, if it is.
func giveUp(b *Broker, c *call, q *wire.UnregisterBrokerRequest) catalog.Result {
	deadline := c.changeDeadline(0)
	image, failed := c.decidingCatalog(deadline)
	if failed.Error != wire.ErrNone {
		return failed
	}
	broker, ok := image.Broker(q.BrokerId)
	if !ok {
		return catalog.Result{Error: wire.ErrBrokerIdNotRegistered}
	}
	if q.MillraceGone == GoneForGood {
		if _, result := catalog.Apply(image, image.Index+1, catalog.UnregisterBroker{Node: q.BrokerId}); result.Error != wire.ErrNone {
			return result
		}
	}
	result := loseDirectory(c, image, broker, deadline)
	if result.Error == wire.ErrNone { // a broker that has not heard of it would turn the new directory away
		settle(b, result.Index, c.now().Add(settleTime))
	}
	return result
}

// loseDirectory gives up the directory of a broker, as soon as the others can decide without its vote.
func loseDirectory(c *call, image *catalog.Image, broker *catalog.Broker, deadline host.Instant) catalog.Result {
	command := catalog.LoseDirectory{Node: broker.Node, Directory: broker.Directory}
	_, gone := image.Gone.Get(broker.Directory)
	if _, result := catalog.Apply(image, image.Index+1, command); result.Error != wire.ErrNone {
		return result
	}
	if !gone {
		if why := store.SpareVote(c.broker.set, broker.Node, deadline); why != "" {
			return catalog.Result{Error: wire.ErrRequestTimedOut, Message: fmt.Sprintf("broker %d is not given up yet: %s", broker.Node, why)}
		}
	}
	return c.change(command, c.changeDeadline(0), onCluster(access.Alter))
}
