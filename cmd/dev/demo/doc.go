// Command demo produces and consumes a real text with real clients, and verifies that the output equals the
// input.
//
//	demo                                 everything, against build/millrace
//	demo --lines 100000 --clients franz-go,kcat
//	demo --nodes 3 --phases kills,rolling,rolling-jobs --clients franz-go,kcat,java,sarama
//	demo --broker kafka                  against Apache Kafka, to check the demo itself
//
// The text is the source of the Go distribution. Each line of each .go file is a record keyed by the file's
// path, so the lines of a file go to one partition and must be consumed in order. Lines are truncated at
// 900,000 bytes, and carriage returns are removed.
//
// In the quiet phase, each client in turn produces the text to its own topic, and every other client consumes
// it. The kills phase does the same while the broker is repeatedly killed with SIGKILL and restarted
// immediately, each time while the client has records in flight. The producers are idempotent. After each
// load:
//
//   - the partitions together have exactly as many offsets as the text has lines, so nothing is lost or
//     duplicated;
//   - every consumer finds the same lines in the same order for each file, so the checksums match.
//
// With --nodes the demo runs a cluster, and every topic has three replicas. Each kill, or graceful restart in
// the rolling phase, targets a node that leads one of the partitions. The load continues while the node is
// down, and clients of all kinds consume concurrently. An error that a client's own retries do not handle
// fails the demo.
//
// The rolling-jobs phase restarts each node in turn under two exactly-once jobs of librdkafka (job.py, which
// needs Python with venv). One commits a transaction every second, and one every seven. Neither may hang, get
// an error, or copy a record twice.
//
// The clients are franz-go (in this process), librdkafka (through kcat), Java (the console tools in Kafka's
// published jars, fetched by Maven) and, on request, sarama (the program in .ci/tools/sarama). A client that
// is not installed is reported, and is skipped only if --clients omits it.
package main
