// Package relay carries the payloads of Raft entries from a leader to its followers through an object store, whose
// traffic is free of the charge for crossing zones (decision 40). Package shard decides which followers are fed this way.
//
// An object is never the only copy of a record. Whatever fails here makes the leader send the same entries over the link.
//
// # Sending
//
// [Relay.Offer] adds a payload to the broker's open object, which all shards share (gather.go). When the object is full or
// Options.Linger has passed, the payloads for the same followers become one section, so that a follower needs one GET for
// all of them. Each section is encrypted and authenticated with a key of its own (reference.go). After the upload, the
// append carries a reference with that key in place of its payload.
//
// Offer refuses a payload, which then takes the link, in these cases:
//
//   - The traffic is too light to pay for the requests (traffic.go).
//   - The route to the follower is not proven. It opens when the follower has read a probe object, and closes when
//     objects fail often (probe.go), although their requests are repeated (retry.go).
//   - The objects in progress have used up Options.MemoryBytes.
//
// # Receiving
//
// [Relay.Fetch] downloads a section once, and hands its payloads to the shards that ask for them (download.go).
//
// # Deletion
//
// The name of an object records when it becomes void. Its writer deletes it then. What a crash or a late PUT leaves behind
// is deleted by the next sweep of any broker (cleanup.go). Other names are never deleted.
//
// # Formats
//
// u is an unsigned varint.
//
//	name       relay/<24 random hex digits>-<void at, ms since 1970, 16 digits>-<node>; at level 8 the random part is last
//	object     sections, one after the other
//	section    AES-256-GCM of its payloads, with a zero nonce, and the object's name as additional data
//	reference  version u8 (0) | key 32 | position of the section u | its size u | position of the payload in it u |
//	           its size u | name
package relay
