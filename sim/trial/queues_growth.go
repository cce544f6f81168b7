package trial

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// growthEvery is the number of updates between two calls of checkGrowth.
const growthEvery = 25

// checkGrowth checks Q12 for new partitions: a broker must not permit one while the ordered group has an unfinished
// record. It only validates, since the workload's checks need the keys to stay in their partition.
func (u *updateQueue) checkGrowth(c *client.Client) {
	if u.startOffset(c) < 0 { // a queue that is not open has no unfinished records
		return
	}
	q := &wire.CreatePartitionsRequest{
		TimeoutMs: 4000, ValidateOnly: true, Topics: []wire.CreatePartitionsRequestTopic{{Name: updatesTopic, Count: 2}},
	}
	response, err := c.Do(c.Any(), q)
	if err != nil {
		return
	}
	switch response.(*wire.CreatePartitionsResponse).Results[0].ErrorCode {
	case wire.ErrPolicyViolation:
		u.w.reached["new partitions refused"]++
	case wire.ErrNone:
		// Only the calling task produces and replays, so a record that is unfinished now was so during the request,
		// unless an earlier replay was in doubt.
		start := u.startOffset(c)
		if 0 <= start && start < u.end && u.log.replayed[start] != host.Never {
			u.w.t.violate(checks.Q12, "topic %s may get a partition although share group %s has not finished offset %d",
				updatesTopic, updatesGroup, start)
		}
	}
}

// startOffset returns the first offset that the ordered group has not finished, or -1 if that is unknown.
func (u *updateQueue) startOffset(c *client.Client) int64 {
	addr, err := c.Coordinator(updatesGroup)
	if err != nil {
		return -1
	}
	starts, err := c.ShareOffsets(addr, updatesGroup, updatesTopic, 1)
	if err != nil {
		return -1
	}
	return starts[0]
}
