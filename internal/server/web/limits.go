package web

import "time"

const (
	// baseConnections are part of the file descriptors that every broker reserves. A higher limit on files allows more.
	baseConnections = 64
	maxConnections  = 2048
	maxStreams      = 1000

	// maxBodyBytes limits the body of a request outside streams, and anonymousBodyBytes that before authentication.
	maxBodyBytes       = 10 << 20
	anonymousBodyBytes = 32 << 10
	// bodyMemory is the budget for what requests hold.
	bodyMemory = 64 << 20

	// requestTimeout bounds a handler outside streams. stallTimeout bounds the upload of a body, and each read and write of a stream.
	requestTimeout = time.Minute
	stallTimeout   = 30 * time.Second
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
