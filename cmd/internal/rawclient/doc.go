// Package rawclient is a minimal Kafka producer: one connection, correlation IDs chosen by the caller, and
// responses in arrival order. Tools use it where a real client's retries, batching and backoff would hide
// what they measure.
package rawclient
