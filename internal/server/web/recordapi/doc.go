// Package recordapi serves the plain record endpoints below /t/TOPIC. All state is in the client, as a position, or in its
// connection, as a group membership, so any broker serves any request.
//
//	produce.go   POST of one value, and conditional produce
//	lines.go     the NDJSON input format
//	upload.go    POST of NDJSON, answered while it arrives
//	write.go     appends batches, and isolates the records that a broker refuses
//	copy_guard.go  refuses the lines of a page that would undo newer values, or be deleted at once
//	position.go  positions, and where a read starts
//	reader.go    fetches from partition leaders
//	clients.go   keeps the readers' Kafka clients between requests
//	render.go    records as JSON
//	formats.go   the formats text and base64
//	deleted.go   tells a reader of deleted records
//	page.go      GET of a page or of one record
//	events.go    server-sent events
//	group.go     group membership, and commits
//
// Queues keep their state in the job's receipt and at the partition's leader (decision 70):
//
//	queue.go            receipts, and what the routes share
//	queue_find.go       the refusal of a queue that was not set up
//	queue_times.go      locks and delays that a worker chooses
//	queue_receive.go    locks jobs for one request
//	queue_accept.go     accepts a job within a receive
//	queue_settle.go     accept, release, reject and renew
//	queue_members.go    members of share groups, their topics and limits
//	queue_heartbeat.go  keeps a member in its group
//	queue_watch.go      wakes the waiting receives of a topic
//	queue_poll.go       waits at a leader for all topics of a member
//
// Single values go through the user's shared producer, which batches concurrent requests. NDJSON is appended in batches of its own,
// one at a time for each partition, so that a refused record neither fails nor reorders others.
//
// A reader sends Fetch requests itself instead of using franz-go's consumer. Its client therefore has no state and serves the next
// request too, and the reader decides how much is decompressed at once.
package recordapi
