package reassignment

import (
	"encoding/json"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/internal/core"
)

// LeaderRacksConfig is the broker config that lists the preferred racks for leaders.
const LeaderRacksConfig = "balance.leader.racks"

// balanceRequest is a request to balance now, with the catalog index at which it arrived.
type balanceRequest struct{ index uint64 }

// options are those of the next plan.
func (s *Service) options(image *catalog.Image) balance.Options {
	o := balance.Options{Released: s.requested.Load().index}
	for rack := range strings.SplitSeq(s.broker.Layers(image).String(LeaderRacksConfig), ",") {
		if rack = strings.TrimSpace(rack); rack != "" {
			o.LeaderRacks = append(o.LeaderRacks, rack)
		}
	}
	return o
}

// balanceNow forwards a request with adminapi.BalanceTag to the controller.
func (s *Service) balanceNow(c *core.Request, q *wire.AlterPartitionReassignmentsRequest, a *wire.AlterPartitionReassignmentsResponse, deadline host.Instant) {
	if len(q.Topics) > 0 || (q.MillraceBalance != adminapi.BalanceNow && q.MillraceBalance != adminapi.BalanceDryRun) {
		refuseReassignments(a, wire.ErrInvalidRequest, core.NullString("A request to balance has the mode 1 or 2, and names no topics."))
		return
	}
	told := s.queryController(balanceQuery{Drain: -1, Now: q.MillraceBalance}, min(deadline, s.broker.Host.Clock.Now().Add(QueryTimeout)))
	if told.Leader < 0 {
		refuseReassignments(a, wire.ErrRequestTimedOut, core.NullString("The controller did not respond."))
		return
	}
	if q.MillraceBalance == adminapi.BalanceNow && told.Off == "" {
		c.AuditChange(core.OnCluster(access.Alter), "balancing started")
	}
	a.MillraceBalance, _ = json.Marshal(told)
}
