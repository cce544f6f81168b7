package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// unregisterController removes a decommissioned controller. A node has one registration for both of its roles, so this is
// UnregisterBroker, with its conditions and with the errors that Kafka has for controllers.
func (s *Service) unregisterController(c *core.Request, q *wire.UnregisterControllerRequest) wire.Message {
	defer c.EndWait(c.BeginWait())
	a := wire.NewUnregisterControllerResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Alter); a.ErrorCode != wire.ErrNone {
		return a
	}
	if quorum, code := s.broker.Store.Quorum(c.ChangeDeadline(0)); code == wire.ErrNone && quorum.Leader == q.ControllerId {
		a.ErrorCode, a.ErrorMessage = wire.ErrInvalidRequest, core.NullString("Controller cannot unregister itself while it is active.")
		return a
	}
	result := s.unregisterBroker(c, &wire.UnregisterBrokerRequest{BrokerId: q.ControllerId}).(*wire.UnregisterBrokerResponse)
	a.ErrorCode, a.ErrorMessage = result.ErrorCode, result.ErrorMessage
	if a.ErrorCode == wire.ErrBrokerIdNotRegistered {
		a.ErrorCode, a.ErrorMessage = wire.ErrControllerIdNotRegistered, core.NullString(fmt.Sprintf("Controller ID %d is not currently registered.", q.ControllerId))
	}
	return a
}
