// Package faultrule injects Kafka protocol faults by rule into the connections that a broker has accepted: an error code, a
// delay, a lost request or a lost response. It can also report every request with its response to an observer, and select
// requests by their content ([Injector.TrackIf]).
//
// # Connections
//
// [Injector.Wrap] starts no goroutine. Rules are applied to requests in the broker's Read, and to responses in its Send. For
// every request that expects a response the broker gets exactly one request, so responses stay in order however many are
// pipelined: a request that must not be applied is replaced by ApiVersions, and the response to that by the injected one.
// No mutex is held while waiting, so everything works inside testing/synctest.
//
// Without a rule or an observer, frames are passed on after a look at their header. Only what a later rule depends on is
// decoded: the topic ids in responses, the partitions of share sessions, and SaslHandshake, whose version 0 is followed by
// raw tokens. Tokens and requests that cannot be decoded pass unchanged, and so does everything after an invalid frame size.
//
// # Errors
//
// An injected error means that the request was not applied. table.go says which codes each API can return and where its
// response has them, and mirror.go builds that response from the request. If the rule names a topic and the error belongs to
// topics or partitions, that topic is removed from the request, and its errors are added to the broker's response.
// An idempotent producer's batches do not overtake one that got a retriable error (order.go).
//
// An incremental fetch does not name its partitions. While a rule needs them, Fetch sessions are declined, as by a broker
// whose session cache is full. Share sessions cannot be declined, so their partitions are tracked (sessions.go).
//
// # Drops
//
// A client matches responses to requests by their order, so a connection cannot continue after a missing response. Both drops
// therefore deliver the earlier responses, discard the later requests, stay silent for Rule.Delay, and close the connection.
// Produce with acks=0 has no response: a dropped request just disappears, an error closes the connection as in Kafka, and
// rules that delay or drop the response do not match.
package faultrule
