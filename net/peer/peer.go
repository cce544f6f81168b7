package peer

import (
	"errors"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
)

// Hello is the identity that a node claims in the handshake.
type Hello struct {
	// Cluster is the cluster's id, "" while the node belongs to none.
	Cluster string
	Node    int32
	// Directory is the id of the data directory, Incarnation that of this run of the process. Boots counts the runs
	// that were started on the directory.
	Directory, Incarnation [16]byte
	Boots                  uint64
	// Recovery is zero if the node's metadata was never recovered.
	Recovery Recovery
	// Knows is the highest feature level that the node supports. Guests, and releases up to 0.7.0, send 0.
	Knows uint8
	// AwaitsMigration is set by a node that waits for others before it migrates its data directory. It serves nothing,
	// and its Directory, Incarnation and Boots are not those of that directory.
	AwaitsMigration bool
}

// Recovery identifies the last forced recovery of a node's cluster metadata.
type Recovery struct {
	// Count is the number of recoveries so far. ID is random, and distinguishes recoveries with the same count.
	Count, ID uint16
}

// Message is a raft message of a shard with the payloads of its entries: one for each, in their order.
type Message struct {
	Shard    uint64
	Raft     *raftpb.Message
	Payloads []Payload
	// Lane selects the connection of an append, and must be the same for all of a shard. It is not transmitted.
	Lane uint64
}

// Payload is the bytes that belong to an entry and travel beside its Data. The zero value is an entry without any.
type Payload struct {
	// Size is the number of bytes.
	Size int
	// Parts are the bytes, in order; they lie in Holds. Sums, if there are any, are their CRC32Cs, one for each part,
	// for whoever knows them from elsewhere.
	Parts [][]byte
	Sums  []uint32
	Holds []*host.Buffer
	// Load, if it is set, brings the bytes instead, as long as Size says; it runs in a task of the links just before they
	// are sent, which releases them afterwards.
	Load func() (*host.Buffer, error)
}

// Address is a node's peer address.
type Address struct {
	Node int32
	Addr string
}

// Refusal is a node's rejection of this one.
type Refusal struct {
	// By is the identity that the sender has claimed. It need not be proven, because differing secrets are one of the
	// reasons. The sender may belong to another cluster.
	By     Hello
	Reason string
	// Code is proven, unless it is RefusedSecret or the sender speaks only version 1 of the protocol.
	Code RefusalCode
	// OldCopy is set if the sender has seen a later start of this node's data directory, or has reached another process
	// that runs on it. That is proven.
	OldCopy bool
}

// ErrPayloadGone is the error of a Payload.Load whose bytes were deleted in the normal course of events.
var ErrPayloadGone = errors.New("the payload was deleted")

// Handler receives the traffic and events of Links. Its methods run in the links' tasks and, except for Serve, must not block
// for long. Calls for one stream of one node are sequential; others are concurrent.
type Handler interface {
	// Admit returns nil to let a node in, or the reason to refuse it, which the peer is told. It is asked about peers that dial
	// and about peers that were dialled.
	Admit(h Hello) error
	// Refused reports that a node has rejected this one. It is not called if a node with another id answered a dial, or
	// something that is no node.
	Refused(r Refusal)
	// Receive takes a raft message. The Parts of a payload lie in its Holds, which the callee retains if it keeps the
	// bytes; the rest of the message is the callee's.
	Receive(from int32, m Message)
	// Serve answers a call, in a task of its own. Kind 0 belongs to the links. request is only for the time of the call. done, if not nil, is called
	// when the parts have been sent or given up, and releases what they need. The text of an error goes to the caller.
	Serve(from int32, kind uint8, request []byte) (parts []host.Part, done func(), err error)
	// Told takes a note, which is only for the time of the call.
	Told(from int32, kind uint8, note []byte)
	// Dropped says that a message that Send had taken was not sent after all. The message is the callee's; its
	// payloads are gone. What was sent and did not arrive is not reported: the end of a connection is Down.
	Dropped(to int32, shard uint64, m *raftpb.Message)
	// Up says that the node can be heard, Down that it cannot. They alternate, and begin with Up; a node that comes
	// back in another incarnation was Down before.
	Up(node int32, h Hello)
	Down(node int32)
}

// Options configure Links. The zero value of a field means its default.
type Options struct {
	Self Hello
	// Listen is the address for peers; "" for a node that has none.
	Listen string
	// Peers are the other nodes; an entry for the node itself is ignored.
	Peers []Address
	// Secret is known to all nodes of the cluster. It may be empty only as Exposed says.
	Secret []byte
	// Transition names the credentials that are accepted besides.
	Transition Transition
	// Transport is used instead of the host's. Certified says that it identifies peers by certificates.
	Transport host.Transport
	Certified bool

	// Ping is the time after which a link without traffic says that it lives. Silence is how long a peer may say
	// nothing before it is Down.
	Ping    time.Duration // 100 ms
	Silence time.Duration // 400 ms

	// Relay permits dialling a peer whose link is broken through a third node. Measured, if not nil, is
	// told the round trip to a peer about once a second. Twice that is added to Silence.
	Relay    bool
	Measured func(node int32, roundTrip time.Duration)

	// Carried, if not nil, is told the bytes in both directions of the connections that this node has dialled. It must not block.
	Carried func(node int32, bytes int64)

	// AppendStreams returns how many connections should carry the appends to each of so many peers; nil means one. It
	// must not block.
	AppendStreams func(peers int) int

	// Interests apply until the first SetInterests.
	Interests Interests
	// Reachable reports whether a peer is believed to run, with or without a link. Only then is it dialled on demand; nil
	// means never. It must not block.
	Reachable func(node int32) bool
	// StartedLater reports whether a hello has a higher boot count than the cluster has recorded for its data directory.
	// It is asked about a node that has had no handshake with these links; nil means false. It must not block.
	StartedLater func(Hello) bool

	// Opened, if not nil, takes over a connection that a peer has made with Open. It runs in a task of its own, and whoever gets the
	// connection must close it.
	Opened func(c host.Conn)

	// QueueBytes bounds what waits for one peer in its append streams together, and SmallQueueBytes what waits in each of the
	// others.
	QueueBytes      int // 64 MiB
	SmallQueueBytes int // 8 MiB
	// MaxFrameBytes bounds a frame: an entry with its payload, or an answer.
	MaxFrameBytes int // 128 MiB
	// Calls and BulkCalls are how many calls of one peer are served at once on the control and the bulk stream; more
	// are refused. An answer that is not sent yet counts.
	Calls     int // 64
	BulkCalls int // 16
}

// Errors of Call. They are wrapped; use errors.Is.
var (
	// ErrNotConnected: there is no connection; the peer has not seen the call.
	ErrNotConnected = errors.New("not connected")
	// ErrBusy: too many calls; the peer has not served this one.
	ErrBusy = errors.New("too many concurrent requests")
	// ErrLost: the connection ended before the answer; the call may have been served.
	ErrLost = errors.New("connection lost before the response")
	// ErrLate: the deadline passed; the call may be served.
	ErrLate = errors.New("request timed out")
	// ErrServed: the peer's Handler returned an error; its text follows.
	ErrServed = errors.New("peer returned an error")
)
