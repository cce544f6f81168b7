// Package consumer implements a consumer instance of the REST proxy, without HTTP.
//
// Group membership and fetching use separate Kafka clients. The member never fetches; the reader consumes explicit offsets, and is
// replaced after a seek, a rebalance or a failed delivery. A position advances only after a response was written, and automatic
// commits write positions, so records that were only prefetched are never committed.
package consumer
