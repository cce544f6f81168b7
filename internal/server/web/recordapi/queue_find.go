package recordapi

import (
	"context"
	"net/http"

	"millrace/internal/client/admin"
)

// subscribe is queueMembers.use for a queue that was set up. A join would create any other with Kafka's defaults: at
// the end of the topic, and without dead letters or a retention hold.
func (c *queueCall) subscribe() (*subscription, error) {
	if !c.members.subscribes(c) {
		if err := c.requireQueue(); err != nil {
			return nil, err
		}
	}
	return c.members.use(c)
}

func (c *queueCall) requireQueue() error {
	kafka, giveBack, err := c.clients.take(c.user)
	if err != nil {
		return err
	}
	defer giveBack()
	ctx, cancel := context.WithTimeout(c.Context(), readTimeout)
	defer cancel()
	k := admin.NewClient(kafka, readTimeout)
	missing, err := k.LacksQueue(ctx, c.server.Broker().NodeID(), c.group, c.topic)
	if err != nil {
		return refuse(http.StatusServiceUnavailable, "%v", err)
	}
	if !missing {
		return nil
	}
	if kind, _ := k.GroupType(ctx, c.group); kind != "" && kind != "share" { // the type only selects the refusal
		return notShareGroup(c.group)
	}
	refusal := admin.NoQueue(c.group, c.topic)
	return refuse(http.StatusNotFound, "%s; %s", refusal.Message, refusal.Hint)
}

func notShareGroup(group string) error {
	return refuse(http.StatusConflict, "group %.100q exists, and is not a share group", group)
}
