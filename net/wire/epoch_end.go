package wire

import "math"

// OpenEpochEnd is the end offset in a response to OffsetForLeaderEpoch from a replica that serves reads while its
// partition has no leader. It tells consumers that nothing is known to be truncated, and says nothing about the log.
const OpenEpochEnd = math.MaxInt64
