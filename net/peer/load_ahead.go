package peer

import "millrace/node/host"

// maxLoads limits the payloads that a stream reads from disk at a time. With one read after the other, a follower would
// not gain on a leader that writes small entries.
const maxLoads = 8

type loadResult struct {
	buffer *host.Buffer
	err    error
}

// loadTogether reads the payloads of the first messages of a batch concurrently, up to about sendUpTo bytes, and makes
// their Load return the results. It returns the number of messages, at least one. The caller must add all of them.
func (s *sender) loadTogether(batch []outgoing) (n int) {
	onDisk := func(i int) bool {
		payloads := batch[i].message.Payloads
		return len(payloads) == 1 && payloads[0].Load != nil && payloads[0].Size > 0
	}
	for bytes := 0; n < min(len(batch), maxLoads) && bytes < sendUpTo && onDisk(n); n++ {
		bytes += batch[n].size
	}
	for i := 1; i < n; i++ {
		p := &batch[i].message.Payloads[0]
		load, result := p.Load, host.NewFuture[loadResult](s.l.host.Tasks)
		s.l.host.Tasks.Go("peer-load", func() {
			b, err := load()
			result.Set(loadResult{b, err})
		})
		p.Load = func() (*host.Buffer, error) {
			r := result.Get()
			return r.buffer, r.err
		}
	}
	return max(n, 1)
}
