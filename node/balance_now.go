package node

import (
	"encoding/json"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
)

// BalanceTag is the tagged field of AlterPartitionReassignments that lets the balancer choose the reassignments. The request
// names no topics; the response has a ToldBalance as JSON under TellTag.
const BalanceTag = TellTag + 1

// The values of BalanceTag.
const (
	// BalanceNow plans at once, and also moves partitions that have moved within the last hour.
	BalanceNow = 1
	// BalanceDryRun only returns that plan.
	BalanceDryRun = 2
)

// LeaderRacksConfig names the racks that should have the leaders.
const LeaderRacksConfig = "balance.leader.racks"

// balanceRequest is a request to balance now, with the catalog index at which it arrived.
type balanceRequest struct{ index uint64 }

// options are those of the next plan.
func (t *balancer) options(image *catalog.Image) balance.Options {
	o := balance.Options{Released: t.requested.Load().index}
	for rack := range strings.SplitSeq(t.broker.layers(image).String(LeaderRacksConfig), ",") {
		if rack = strings.TrimSpace(rack); rack != "" {
			o.LeaderRacks = append(o.LeaderRacks, rack)
		}
	}
	return o
}

// answerNow passes a request with BalanceTag on to the controller.
func (t *balancer) answerNow(c *call, q *wire.AlterPartitionReassignmentsRequest, a *wire.AlterPartitionReassignmentsResponse, deadline host.Instant) {
	if len(q.Topics) > 0 || q.MillraceBalance != BalanceNow && q.MillraceBalance != BalanceDryRun {
		refuseReassignments(a, wire.ErrInvalidRequest, text("A request to balance has the mode 1 or 2, and names no topics."))
		return
	}
	if at := t.broker.set.Catalog().Level(); at < level.Six {
		refuseReassignments(a, wire.ErrUnsupportedVersion, text(level.Refusal(level.Six, at)))
		return
	}
	told := t.tell(balanceQuestion{Drain: -1, Now: q.MillraceBalance}, min(deadline, t.broker.host.Clock.Now().Add(balanceTime)))
	if told.Leader < 0 {
		refuseReassignments(a, wire.ErrRequestTimedOut, text("The controller did not respond."))
		return
	}
	if audit := t.broker.auditor; audit != nil && q.MillraceBalance == BalanceNow && told.Off == "" {
		line := audit.line(c, "changed", onCluster(access.Alter))
		line.Change = "balancing started"
		audit.lines.Put(line)
	}
	a.MillraceBalance, _ = json.Marshal(told)
}
