package bucketio

import (
	"fmt"

	"millrace/node/host"
)

// ErrFull marks a write that exceeds a quota or the store's capacity. Reads and deletions may still work.
var ErrFull = fmt.Errorf("%w: the bucket is full", host.ErrBucketRefused)
