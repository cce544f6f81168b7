// Package peer implements the transport between the nodes of a cluster: Raft messages with their payloads, notes
// (one-way messages) and calls (RPCs). It knows neither shards nor the write-ahead log; a [Handler] receives
// everything.
//
// # Connections
//
// A link consists of three connections in each direction:
//
//	control  votes, heartbeats, Raft responses, read indexes; notes; calls with small responses; pings
//	append   MsgApp with the payloads of its entries
//	bulk     MsgSnap; calls with large responses, including file ranges
//
// The response to a call returns on the call's connection; everything else flows from dialler to listener only. A vote
// therefore never waits behind a batch, nor a batch behind a segment. The append and bulk connections are dialled once
// the control connection is established. A closed connection is redialled after 20 ms, with exponential back-off up to
// 500 ms; immediately when the other node dials in; and no sooner than 500 ms after either side rejected the other.
//
// A node may dial up to eight append connections to a peer (append_streams.go).
//
// # Addresses
//
// An address is not an identity. If a node with another id answers, or something that is no node, the dialler closes
// the connection and redials; the Handler does not hear of it. A rejection reaches the Handler with the identity that
// its sender claimed, which may be that of another cluster.
//
// Names are looked up in the background (package resolve), outside the dial timeout. An address becomes the last good
// one when a handshake succeeds there, and a failed handshake makes the next dial start with another.
//
// Failures that restarts and stale names cause are logged as warnings only when they have lasted a minute (complaints.go).
//
// # Interests
//
// By default a node keeps a link with every peer. [Links.SetInterests] can make a link Slow, or do without
// it (interest.go). A node states its [Interest] on the control connection that it dials, unless that is Fast. The peer
// pings at that pace, and dials back even if it needs no link itself. A link that neither end needs is closed, which the
// Handler sees as Down.
//
// Raft messages and notes need a link. A call does not: if Options.Reachable allows it, the call dials an on-demand
// connection, which has no pings and closes after an idle minute (on_demand.go). A call that cannot connect, is slow or is
// relayed makes the link Fast for a while, so that failure detection and relays apply.
//
// # Tasks
//
//	peer-accept     accepts connections; above 128 unauthenticated ones the oldest are closed
//	peer-receive    one per accepted connection: handshake, then frame → Handler
//	peer-serve      one per call being served; peer-respond, one per connection, sends the responses
//	peer-send       one per stream to a peer: dials, then queue → frames → Conn.Send
//	peer-load       one per payload that peer-send reads from disk concurrently with another
//	peer-responses  one per dialled connection: reads responses and wakes the callers
//	peer-route      one per peer: chooses between the direct link and a relay; peer-relay forwards for other nodes
//	peer-rtt        one per peer: estimates the round-trip time
//	peer-probe      one per slow on-demand call: closes the connection unless it answers an echo; or one per
//	                hello whose predecessor is looked for at the peer's address
//	peer-tracker    tracks all connections, calls Handler.Admit, and decides which peers are up
//
// Links.Send enqueues a message on a stream and returns. The queue has a byte limit; a message that does not fit, or
// has no connection, is rejected immediately. Messages that were queued when the connection broke are reported to
// Handler.Dropped. Payloads are referenced, not copied: their Holds are retained until Conn.Send returns. The receiver
// reads the payloads of a frame into one reference-counted buffer, which the messages slice. A Raft message is
// delivered only if the checksum of its frame matches and every payload is complete; a sender that cannot load a
// payload drops the message.
//
// # Failure detection
//
// A node is up while both control connections with it are established and it keeps sending: a sender that has been idle
// for Options.Ping sends a ping. A node is down when nothing has arrived on its control connection for Options.Silence
// plus two round trips. TCP loses nothing, so only the difference between the two intervals matters, and more pings
// would only keep processors awake. If either control connection closes, the node is down immediately. Up and Down
// alternate.
//
// After five times Silence all connections of the node are closed and redialled; otherwise a half-open connection would
// linger for a quarter of an hour. Before a node is declared down it gets a grace period of a sixteenth of Silence: if
// this process was paused, what arrived meanwhile is still unread. A process whose timers are repeatedly late is short
// of CPU, and waits up to five times Silence before that.
//
// # Relays
//
// If a peer is down, a third node can reach it, and a direct dial fails, its three streams are dialled through that
// node (route.go, tunnel.go). Raft messages, notes and calls then work as on a direct link. The direct link is probed
// every two seconds, and takes over as soon as it works. A relay forwards bytes between two authenticated connections,
// and vouches for the node at each end. A route has at most one relay.
//
// # Client streams
//
// [Links.Open] dials a further connection to a peer for the bytes of one client (client.go). It has the usual
// route and handshake, and no frames: what follows belongs to the caller and to Options.Opened.
//
// # Authentication
//
// Both sides prove knowledge of the cluster secret by HMAC-SHA256 over both hellos, whose nonces come from host.Secure.
// The dialler proves first, so that merely reaching the port yields no material for guessing the secret. Each side then
// checks the other's hello:
//
//   - The node id must be the one that was dialled, must differ from the local one, and must match the certificate
//     (node-<id>) if there is one.
//   - For a given data directory, a lower boot count than seen before identifies an old copy, and the same count with a
//     different incarnation a clone.
//   - A higher boot count identifies a started copy if the process before it responds to a probe that is sent after the
//     hello (copies.go). The count is then not recorded. The probe is an echo on the link, or else a handshake at the
//     peer's address, and waits as long as a Fast link does for a silent peer.
//   - A data directory other than that of the currently connected node identifies a duplicate node id.
//   - Handler.Admit checks the rest: cluster, directory, membership.
//
// A rejection is sent to the other side with its reason, and logged on both. When a new incarnation is admitted, the
// connections of the node's older ones are closed. After the handshake, checksums protect frames against accidental
// corruption only. Protection against an attacker who can modify traffic requires TLS certificates (node/host/machine);
// the secret does not provide it.
//
// During a [Transition] a node accepts more than one secret. The messages stay the same: a listener checks the proof against each
// secret, and uses the matching one for the rest of the handshake. A dialler whose proof is refused dials again with the next
// secret, and keeps to the one that worked. Only the last refusal is reported.
//
// # Handshake messages
//
// All numbers are little-endian.
//
//	+--------------+---------+------+-------------+------
//	| magic "MRPL" | kind, 1 | 0, 1 | size of the | rest, at most 1,024 bytes
//	| 4 bytes      |         |      | rest, 2     |
//	+--------------+---------+------+-------------+------
//
//	kind 1  opening  dialler → listener  greeting
//	     2  reply    listener → dialler  greeting
//	     3  proof    dialler → listener  HMAC(secret, "millrace peer dialer\0" + opening + reply), 32 bytes
//	     4  verdict  listener → dialler  HMAC(secret, "millrace peer listener\0" + opening + reply), 32 bytes
//	     5  refusal  either side         text; the connection ends
//	     6  begin    dialler → listener  nothing; frames follow
//	     7  old copy either side         HMAC(secret, "millrace peer old copy\0" + opening + reply), 32 bytes, and text: a
//	                                     rejection that stops its recipient, and must therefore be authenticated
//	     8  tunnel   dialler → listener  after begin on stream 3: the nodes at the two ends, 4 bytes each
//	     9  open     listener → dialler  nothing; the handshake of the two ends follows
//	    10  coded    either side         replaces kind 5 after a reply: HMAC(secret, "millrace peer refusal\0" + code + opening +
//	                                     reply), 32 bytes, or zeros for a wrong secret; a [RefusalCode], 1 byte; text
//
// The HMACs cover whole messages, from the magic on. A greeting:
//
//	offset  size
//	     0     2  version: the newest that the dialler speaks; in a reply the one that the listener has chosen
//	     2     2  the oldest version that the sender speaks
//	     4     1  stream: 0 control, 1 append, 2 bulk, 3 tunnel, 4 client, 5 calls, 6 bulk calls,
//	              7 to 13 further append streams
//	     5     1  length of the cluster id, at most 64
//	     6     1  the highest feature level that the sender supports; 0 from a guest, or a release before 0.8.0
//	     7     1  flags: 1 the sender awaits a migration
//	     8     4  node
//	    12     4  the node that the sender intends to reach
//	    16     8  boots
//	    24    16  directory
//	    40    16  incarnation
//	    56    32  nonce
//	    88     4  the count and the id of the [Recovery], 2 bytes each
//	    92        the cluster id
//
// This is version 2, the only one that a node accepts. The version does not depend on the feature level.
//
// # Frames
//
//	offset  size
//	     0     4  size of the head
//	     4     4  size of the payload section
//	     8     4  CRC32C of the head
//	    12     4  CRC32C of the payload section; 0 with flag 1
//	    16     4  flags: 1 = the payload section has no checksum (a response from a file, whose contents have their own)
//	    20     4  CRC32C of bytes 0 to 20
//	    24        head: items, one after the other
//	              payload section: the payloads of the items, one after the other
//
// Head and payload section together are at most Options.MaxFrameBytes long. A frame with neither is a ping. Queued
// items share a frame up to 64 KiB. An item:
//
//	0     1  kind: 1 message, 2 heartbeats, 3 note, 4 call, 5 response, 6 interest
//	1     1  of a message: raft's type; of a note or call: the Handler's kind; of a response: 0 ok, 1 failed, 2 busy
//	2     1  flags of a message: 1 reject, 2 with a snapshot; of a failed response: its code (call_errors.go)
//	3     1  0
//	4     4  size of the item, with these 8 bytes
//
// A message continues with eight bytes each of shard, to, from, term, log term, index, commit, reject hint and vote;
// then the length of the context and the number of entries, four bytes each; the context; the entries; the snapshot.
//
//	entry:     term 8, index 8, type 4, length of data 4, length of payload 4, data
//	snapshot:  index 8, term 8, numbers of voters, learners, outgoing voters and next learners 4 each, auto leave 4,
//	           length of data 4, the ids 8 each, data
//
// A heartbeat item is a sequence of heartbeats and heartbeat responses: shard, to, from, term, commit, 8 bytes each; 1
// for a response, 1 byte; length of the context, 1 byte; six zeros; the context.
//
// A note's bytes follow its header. A call continues with its id (8), its remaining timeout in nanoseconds or 0 (8),
// and the request. A response is alone in its frame: the id of the call (8), then the error text, if any; a successful
// result is the payload section.
//
// An interest is a bare header whose second byte is 0 Fast, 1 Slow or 2 OnDemand.
//
// Anything else closes the connection.
package peer
