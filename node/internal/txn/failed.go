package txn

import (
	"time"

	"millrace/net/wire"
)

// refusedPause is how long the coordinator waits when the log has refused what it did by itself: mostly it would refuse a moment later, too.
const refusedPause = 100 * time.Millisecond

// Failed reports that an append is not in the log and never will be.
func (c *Coordinator) Failed(now Now, token uint64, code wire.ErrorCode) Output {
	c.begin(now)
	f, ok := c.land(token)
	if !ok {
		c.settleSave(token, fromAppend(code))
		return c.end()
	}
	if f.tag != 0 {
		c.refuse(f.tag, fromAppend(code))
	}
	if c.elected {
		l := c.of(f.id)
		l.open = false
		if f.tag == 0 {
			l.pause = now.Instant.Add(refusedPause)
		}
		c.proceed(f.id)
	}
	return c.end()
}

// fromAppend is what a client is told when the log refuses a record.
func fromAppend(code wire.ErrorCode) wire.ErrorCode {
	switch code {
	case wire.ErrNotLeaderOrFollower, wire.ErrKafkaStorageError:
		return wire.ErrNotCoordinator
	case wire.ErrMessageTooLarge, wire.ErrRecordListTooLarge:
		return wire.ErrUnknownServerError
	}
	return wire.ErrCoordinatorNotAvailable
}
