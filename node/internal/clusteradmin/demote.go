package clusteradmin

import (
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

func demoteCall() core.AdminCall {
	return core.AdminAudited(adminapi.CallBrokerDemote, core.OnCluster(access.Alter), demote, func(q *adminapi.Demotion) string {
		return fmt.Sprintf("set broker %d to demoted=%v", q.Broker, q.Demoted)
	})
}

// demote records or removes a demotion. The broker itself transfers its leaderships.
func demote(c *core.Request, q *adminapi.Demotion) (*adminapi.Demotion, error) {
	deadline := c.ChangeDeadline(0)
	for {
		image, failed := c.LinearizableCatalog(deadline)
		if image == nil {
			return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
		}
		b, ok := image.Broker(q.Broker)
		if !ok {
			return nil, adminapi.Errorf(wire.ErrResourceNotFound, "broker %d does not exist", q.Broker)
		}
		key := store.DemotionKey(b)
		if image.HasDocument(key) == q.Demoted {
			return q, nil
		}
		command := catalog.NewDocument(key, image.Document(key, new(int32)), q.Broker)
		if !q.Demoted {
			command.Value = nil
		}
		result := c.Broker.Store.Change(command, deadline)
		if result.Error == wire.ErrNone {
			return q, nil
		}
		// The next read resolves a concurrent change, and an outcome that a change of the controller has left unknown.
		retry := result.Error == catalog.Conflict || result.Error == wire.ErrRequestTimedOut
		if !retry || c.Now() >= deadline {
			return nil, adminapi.Errorf(result.Error, "%s", result.Message)
		}
	}
}
