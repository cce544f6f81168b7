package node

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/store"
)

// unregisterBroker forgets a broker that has gone for good (KIP-500), so that it is neither listed nor chosen for replicas.
// One that is alive is refused, since it would register again at once. The answer comes when others decide in its place.
func (b *Broker) unregisterBroker(c *call, q *wire.UnregisterBrokerRequest) wire.Message {
	defer c.endWait(c.beginWait())
	a := wire.NewUnregisterBrokerResponse()
	if a.ErrorCode, a.ErrorMessage = c.deniedCluster(access.Alter); a.ErrorCode != wire.ErrNone {
		return a
	}
	var result catalog.Result
	if q.MillraceGone != 0 {
		result = giveUp(b, c, q)
	}
	if q.MillraceGone != GoneForReplace && result.Error == wire.ErrNone {
		result = c.change(catalog.UnregisterBroker{Node: q.BrokerId}, c.changeDeadline(0), onCluster(access.Alter))
	}
	if result.Error == wire.ErrNone || result.Error == wire.ErrBrokerIdNotRegistered { // an earlier request may have done it
		waits := store.AwaitVotes(b.set, c.changeDeadline(0))
		if waits != "" && q.MillraceGone != 0 {
			result = catalog.Result{Error: wire.ErrRequestTimedOut, Message: fmt.Sprintf("broker %d was given up, but stop no other one yet: %s", q.BrokerId, waits)}
		}
	}
	a.ErrorCode, a.ErrorMessage = result.Error, &result.Message
	if a.ErrorCode == wire.ErrBrokerIdNotRegistered {
		a.ErrorMessage = text(fmt.Sprintf("Broker ID %d is not currently registered", q.BrokerId))
	}
	return a
}
