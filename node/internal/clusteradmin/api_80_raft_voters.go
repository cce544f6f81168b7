package clusteradmin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// addRaftVoter adds a broker to the controller quorum (KIP-853). Every broker already replicates the catalog and has a registered
// address, so only its vote changes. The response always waits for the commit, whatever version 1 requests.
func (s *Service) addRaftVoter(c *core.Request, q *wire.AddRaftVoterRequest) wire.Message {
	a := wire.NewAddRaftVoterResponse()
	deadline := c.ChangeDeadline(q.TimeoutMs)
	a.ErrorCode, a.ErrorMessage = s.setVoter(c, q.ClusterId, q.VoterId, q.VoterDirectoryId, true, deadline)
	return a
}

// removeRaftVoter removes a broker from the controller quorum. It keeps replicating the catalog.
func (s *Service) removeRaftVoter(c *core.Request, q *wire.RemoveRaftVoterRequest) wire.Message {
	a := wire.NewRemoveRaftVoterResponse()
	a.ErrorCode, a.ErrorMessage = s.setVoter(c, q.ClusterId, q.VoterId, q.VoterDirectoryId, false, c.ChangeDeadline(0))
	return a
}

func (s *Service) setVoter(c *core.Request, cluster *string, node int32, directory wire.UUID, vote bool, deadline host.Instant) (wire.ErrorCode, *string) {
	defer c.EndWait(c.BeginWait())
	if code, message := c.AuthorizeCluster(access.Alter); code != wire.ErrNone {
		return code, message
	}
	if own := s.broker.Store.Catalog().ClusterID; cluster != nil && *cluster != own {
		return wire.ErrInconsistentClusterId, core.NullString(fmt.Sprintf("the cluster is %s, not %s", own, *cluster))
	}
	code, message := s.broker.Store.SetVoter(node, catalog.ID(directory), vote, deadline)
	if code == wire.ErrNone {
		change := "voter %d removed from the controller quorum"
		if vote {
			change = "voter %d added to the controller quorum"
		}
		c.AuditChange(core.OnCluster(access.Alter), fmt.Sprintf(change, node))
	}
	return code, core.NullString(message)
}
