// Package quota resolves the quota that applies to a client and computes its throttle time.
//
// [Find] selects the entry for a user and client ID, in Kafka's order of precedence:
//
//	user and client id · user and default client id · user · default user and client id · both defaults · default user ·
//	client id · default client id
//
// Each kind of quota is resolved separately: an entry that limits only produce traffic leaves fetches to the
// entries after it. The resulting [Limit] also identifies the clients that share it.
package quota
