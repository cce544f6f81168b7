// Package server manages client connections: it reads request frames, limits the memory in flight, and responds in
// order.
//
// # Tasks
//
// Each connection has a read task and a write task.
//
//	read task:   frame → Handler(Request) → queue of Finishers → next frame
//	write task:  Finisher.Finish → Conn.Send(parts) → Finisher.Done → release of the frame
//
// The Handler runs in the read task, in arrival order. It does only the work that must be ordered, such as enqueuing
// the batches of a produce. Anything that waits, such as a long poll or an acknowledgement, waits in Finish, in the
// write task, so pipelined produces overlap. A connection's responses are sent in request order, and a slow one delays
// only later responses on the same connection. Short responses that are ready together, such as the acknowledgements of
// one group commit, are sent with one write ([Pipelined]).
//
// # Frames
//
//	+----------------+----------------+----------------+----------------------+------
//	| size, 4 bytes  | key, 2 bytes   | version, 2 b.  | correlation, 4 bytes | rest of header, body
//	+----------------+----------------+----------------+----------------------+------
//	                 |<-------------------- size bytes: Request.Frame --------------->
//
// All numbers are big-endian. The bytes after the size are read once, into a reference-counted [host.Buffer] of the
// frame's length; code that keeps part of it, such as a batch on the write path, retains the buffer. A size below 8 or
// above Options.MaxFrameBytes closes the connection before anything is allocated. Small frames that a client sends
// in a burst are read together, and share one buffer.
//
// # Memory limits and backpressure
//
// The frames of all connections together may hold Options.InFlightBytes; above that, reading pauses until a response
// frees memory. A single frame may exceed the limit, so that large frames do not starve. Small frames, up to 1/256 of
// the limit, have an extra eighth reserved for them, so that unfinished large frames do not block them, and tiny ones a
// further 1/64. Requests that
// expand when decoded are charged plainCharge times their size, and have a lower size limit (Options.Bulky,
// MaxPlainBytes). One connection may hold a quarter of the limit, with an overhead for each request (pipeline.go).
//
// Options.AnswerBytes limits the memory of responses that clients have not read yet. A response known to be large
// ([Weighed]) waits for memory. A Finisher that can return less reserves what is available ([Share]).
//
// When either limit makes a task wait, the registry looks for connections that have stalled for Options.Patience in the
// middle of a request or response, and closes the one that holds the most memory. A request or response also times out
// if it stalls for Options.StallTimeout or moves slower than 64 KiB/s, and a connection without requests after
// Options.IdleTimeout. An idle connection holds only a 4 KiB buffer.
//
// # Unauthenticated clients
//
// A listener's [Guard] determines when a client counts as authenticated. Until then it may pause for at most
// Options.StallTimeout between frames, and all such clients together may have Options.MaxStrangers connections; beyond
// that the oldest is closed. A client that must authenticate with SASL may send only the requests that this needs
// (Options.BeforeLogin), in frames of at most Listener.LoginBytes. The buffer for such a frame doubles as data arrives,
// and Options.StrangerBytes limits these buffers in total. Version 0 of SaslHandshake is followed by raw tokens without
// a header ([Connection.Tokens]).
//
// # Quotas
//
// A quota throttles a connection: Response.Throttle and Connection.Throttle set how long no further request is read, unless the quota changes.
// Requests that were already read still get their responses. Connections that exceed a rate (Options.Hold) are held
// silently and then closed.
//
// # Connection limits
//
// The registry admits Options.MaxConnections connections in total, and MaxPerAddress per address. Options.AcceptRate
// limits the connections accepted per second, with a burst of one second's worth. A failed accept is retried with
// back-off, since file descriptors may be temporarily exhausted. Accepted connections start a few at a time, between the
// other tasks (intake.go). Options.MaxAccepted limits the file descriptors of those that wait.
package server
