package groups

import (
	"millrace/net/wire"
	"millrace/node/internal/core"
)

// explainRefusal returns the message of a response, or the reason if the memory limit has refused a new group. The
// responses of the older APIs have no field for it.
func (s *Service) explainRefusal(c *core.Request, code wire.ErrorCode, message string) string {
	principal := c.Principal.User()
	if code != wire.ErrCoordinatorLoadInProgress || message != "" || !s.budget.RefusesNew(principal) {
		return message
	}
	held := s.budget.Holders().Describe(principal, s.budget.Limit())
	message = "the broker's groups are at their memory limit (" + held + "): see `millrace cluster health`"
	return c.NameLargestHolders(message, s.budget)
}
