package node

import (
	"millrace/node/internal/mirror"
)

type (
	// MirrorQuery asks a broker about mirrors or changes one, as part of an ActivityQuery.
	MirrorQuery = mirror.Query
	// MirrorReport is the response to a MirrorQuery.
	MirrorReport = mirror.Report
	// MirrorLink is the definition of a mirror.
	MirrorLink = mirror.Link
	// MirrorStatus is the state of a mirror.
	MirrorStatus = mirror.Status
	// MirrorTopic is the state of a mirrored topic.
	MirrorTopic = mirror.TopicStatus
	// MirrorFailover is the result of a failover.
	MirrorFailover = mirror.Failover
	// MirrorVerified is the result of comparing a partition with its source.
	MirrorVerified = mirror.Verified
)

// The operations of a MirrorQuery.
const (
	MirrorCreate   = mirror.Create
	MirrorAlter    = mirror.Alter
	MirrorDelete   = mirror.Delete
	MirrorResume   = mirror.Resume
	MirrorFailOver = mirror.FailOver
	MirrorVerify   = mirror.Verify
)

// The states of a MirrorTopic.
const (
	MirrorCopying    = mirror.Copying
	MirrorMirroring  = mirror.Mirroring
	MirrorPaused     = mirror.Paused
	MirrorFailedOver = mirror.FailedOver
)

// NotMirrored returns why a mirror does not copy a topic config, or "".
func NotMirrored(config string) string { return mirror.NotCopied(config) }
