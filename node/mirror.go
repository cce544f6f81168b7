package node

import (
	"millrace/internal/api/adminapi"
	"millrace/node/config"
)

type (
	// MirrorQuery asks a broker about mirrors or changes one, as part of an ActivityQuery.
	MirrorQuery = adminapi.MirrorQuery
	// MirrorReport is the response to a MirrorQuery.
	MirrorReport = adminapi.MirrorReport
	// MirrorLink is the definition of a mirror.
	MirrorLink = adminapi.MirrorLink
	// MirrorStatus is the state of a mirror.
	MirrorStatus = adminapi.MirrorStatus
	// MirrorTopic is the state of a mirrored topic.
	MirrorTopic = adminapi.MirrorTopic
	// MirrorFailover is the result of a failover.
	MirrorFailover = adminapi.MirrorFailover
	// MirrorVerified is the result of comparing a partition with its source.
	MirrorVerified = adminapi.MirrorVerified
)

// The operations of a MirrorQuery.
const (
	MirrorCreate   = adminapi.MirrorCreate
	MirrorAlter    = adminapi.MirrorAlter
	MirrorDelete   = adminapi.MirrorDelete
	MirrorResume   = adminapi.MirrorResume
	MirrorFailOver = adminapi.MirrorFailOver
	MirrorVerify   = adminapi.MirrorVerify
)

// The states of a MirrorTopic.
const (
	MirrorCopying    = adminapi.MirrorCopying
	MirrorMirroring  = adminapi.MirrorMirroring
	MirrorPaused     = adminapi.MirrorPaused
	MirrorFailedOver = adminapi.MirrorFailedOver
)

// NotMirrored returns why a mirror does not copy a topic config, or "".
func NotMirrored(name string) string { return config.NotMirrored(name) }
