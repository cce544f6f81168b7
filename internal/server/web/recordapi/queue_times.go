package recordapi

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/httpmember"
	"millrace/internal/base/human"
)

// parseTimes reads the parameters lock and delay. The leader compares them with an operator's maximums.
func (c *queueCall) parseTimes() (err error) {
	if c.lock, err = c.chosenTime("lock", httpmember.MinLock, httpmember.MaxLock); err != nil {
		return err
	}
	c.delay, err = c.chosenTime("delay", 0, httpmember.MaxDelay)
	return err
}

// chosenTime returns a duration, rounded up to milliseconds, or nil if the parameter is absent.
func (c *queueCall) chosenTime(name string, low, high time.Duration) (*time.Duration, error) {
	if !c.query.Has(name) {
		return nil, nil
	}
	d, err := human.ParseDuration(c.query.Get(name))
	if err != nil || d < low || d > high {
		return nil, invalid("%s must be a duration from %v to %.0fh, such as 90s or 15m, not %.100q",
			name, low, high.Hours(), c.query.Get(name))
	}
	return new((d + time.Millisecond - 1).Truncate(time.Millisecond)), nil
}

// tagTimes adds the chosen times to a share request.
func (c *queueCall) tagTimes(tags *kmsg.Tags) {
	if c.lock != nil {
		tags.Set(httpmember.TagLock, binary.BigEndian.AppendUint64(nil, uint64(c.lock.Milliseconds())))
	}
	if c.delay != nil {
		tags.Set(httpmember.TagDelay, binary.BigEndian.AppendUint64(nil, uint64(c.delay.Milliseconds()+1)))
	}
}

// tagValue returns a tagged int64 of a response, or 0 if it is absent.
func tagValue(tags *kmsg.Tags, wanted uint32) (n int64) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == wanted && len(value) == 8 {
			n = int64(binary.BigEndian.Uint64(value))
		}
	})
	return n
}
