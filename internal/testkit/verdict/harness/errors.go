package harness

import "slices"

// Client libraries treat the codes of one class differently, so one code cannot stand for its class. After
// TOPIC_AUTHORIZATION_FAILED librdkafka refuses the next produce call, which ends a program before it can commit past the failed
// record. It does not count NOT_LEADER_OR_FOLLOWER against its retries, and it does count NOT_ENOUGH_REPLICAS.
//
// No code blames a record, which a correct program could then drop. UNKNOWN_MEMBER_ID is left out, because the member that the
// client abandons would block its group for a session timeout.
var (
	// After an abortable error the client stays usable; after a final one it may not.
	abortableErrors = map[string][]string{
		produce:         {"POLICY_VIOLATION", "TOPIC_AUTHORIZATION_FAILED"},
		addPartitions:   {"TOPIC_AUTHORIZATION_FAILED"},
		addOffsets:      {"GROUP_AUTHORIZATION_FAILED"},
		txnOffsetCommit: {"ILLEGAL_GENERATION", "GROUP_AUTHORIZATION_FAILED"},
		offsetCommit:    {"REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION"},
	}
	finalErrors = map[string][]string{
		produce:      {"POLICY_VIOLATION", "TOPIC_AUTHORIZATION_FAILED"},
		acknowledge:  {"TOPIC_AUTHORIZATION_FAILED"},
		offsetCommit: {"GROUP_AUTHORIZATION_FAILED"},
	}
)

// fenced is the final error of a transaction that all versions know.
const fenced = "INVALID_PRODUCER_EPOCH"

// retriableErrors returns errors that clients retry. The first can last without making a client look for another broker.
func retriableErrors(api string) []string {
	switch api {
	case produce:
		return []string{"NOT_ENOUGH_REPLICAS", "NOT_LEADER_OR_FOLLOWER", "REQUEST_TIMED_OUT"}
	case fetch, shareFetch, acknowledge:
		return []string{"NOT_LEADER_OR_FOLLOWER"}
	case offsetCommit, endTxn, txnOffsetCommit:
		return []string{"COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"}
	}
	return []string{"NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"}
}

// errorCodes returns the class of errors of a step, in the order in which they are tried. A step without an error has one
// empty code.
func (s step) errorCodes() []string {
	codes, first := []string{""}, s.round
	switch s.kind {
	case failProduce, failCommit, failRequest:
		codes, first = retriableErrors(s.on.api), int(s.pick)
	case reject:
		codes = abortableErrors[s.on.api]
	case deny:
		codes = finalErrors[s.on.api]
		if codes == nil {
			codes = []string{fenced}
		}
	case outage:
		codes = retriableErrors(s.on.api)[:1]
	}
	first %= len(codes)
	return slices.Concat(codes[first:], codes[:first])
}
