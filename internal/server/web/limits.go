package web

import (
	"context"
	"sync"
	"time"
)

const (
	// baseConnections are part of the file descriptors that every broker reserves. A higher limit on files allows more.
	baseConnections = 64
	maxConnections  = 2048
	maxStreams      = 1000

	// maxBodyBytes limits the body of a request outside streams. Bodies up to freeBodyBytes are not charged to bodyMemory, so that
	// large uploads cannot delay ordinary requests. That is also the limit before authentication.
	maxBodyBytes  = 10 << 20
	freeBodyBytes = 32 << 10
	bodyMemory    = 64 << 20

	// requestTimeout bounds a handler outside streams. stallTimeout bounds the upload of a body, and each read and write of a stream.
	requestTimeout = time.Minute
	stallTimeout   = 30 * time.Second
	// memoryTimeout is how long a request waits for bodyMemory.
	memoryTimeout = 10 * time.Second
)

// limits are the bounds that depend on the file descriptors. Each is below the one before it, so streams leave room for other
// requests, and API requests for probes.
type limits struct{ connections, requests, streams, streamsPerUser int }

func limitsFor(files int) limits {
	n := maxConnections
	if files > 0 {
		n = min(baseConnections+max(files-512, 0)/8, maxConnections)
	}
	streams := min(n/2, maxStreams)
	return limits{connections: n, requests: n - min(n/4, baseConnections), streams: streams, streamsPerUser: streams / 4}
}

// withUploads adds the streams that only uploads may use to a limit. Otherwise waiting readers could lock out the
// producers that they wait for.
func withUploads(limit int) int { return limit + (limit+4)/5 }

// budget bounds the memory of request bodies to bodyMemory.
type budget struct {
	mu   sync.Mutex
	used int64
	// freed is closed by the next give; nil while nobody waits.
	freed chan struct{}
}

// take waits until the bytes are free. It returns false after memoryTimeout, or when ctx ends.
func (b *budget) take(ctx context.Context, bytes int64) bool {
	ctx, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	for {
		b.mu.Lock()
		if b.used+bytes <= bodyMemory {
			b.used += bytes
			b.mu.Unlock()
			return true
		}
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		freed := b.freed
		b.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
			return false
		}
	}
}

func (b *budget) give(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= bytes
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}
