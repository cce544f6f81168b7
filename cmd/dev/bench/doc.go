// Command bench runs benchmarks against brokers and reports their performance and resource use.
//
//	bench produce|steady|consume|latency|topics
//	                                       one workload on a running broker; one line of JSON
//	bench txn|isolation                    the same with transactions: commits, and reads at both isolation levels
//	bench floor                            the minimum cost of this machine's kernel and disk
//	bench failover                         the longest gap between acknowledgements when the leader of three nodes fails
//	bench replace                          a broker of three with an empty disk, under load: time until in sync, latency
//	bench rack-loss                        sixty brokers: their cost at rest, and the loss of a rack under a checked load
//	bench age                              one load beside up to a million producers, and other unused state
//	bench idle                             the cost of 10,000 idle connections
//	bench bombs                            memory use under decompression bombs from many connections
//	bench many-topics                      10,000 topics on one node: memory and restarts
//	bench move                             partition reassignment among three nodes: duration and client impact
//	bench queue                            share groups on Millrace and on Apache Kafka: CPU, rate, first record, a rolling restart
//	bench tiering                          tiered storage on an S3 server: uploads, cold reads, and a reassignment
//	bench zones                            replication routes in three racks: bytes between brokers, bucket requests, default clients, faults
//	bench restore                          backups and restores on an S3 server, beside eight parallel GETs
//	bench mirror                           a mirror of Apache Kafka, beside MirrorMaker 2 and a consumer
//	bench tables                           a topic's Iceberg table, beside Kafka Connect's sink: CPU, delay, memory
//	bench upserts                          an upsert table: CPU beside appends, the cost of a commit by the table's size, memory
//	bench http                             the Schema Registry and records over HTTP, beside Karapace; the cost of validation
//	bench console                          the web console with 20,000 partitions and 10,000 groups: pages, search, idle cost
//	bench commands                         each command and console page with 50 and 5,000 topics, beside Kafka's tools
//	bench start                            the time until an embedded broker is usable
//	bench pair                             Millrace and Apache Kafka in turn, as a comparison table
//	bench pair --cluster                   the same with three nodes and three replicas
//	bench pair --tls                       the same with TLS clients, plus new connections per second
//	bench pair --loads defaults            the same with the Java client, librdkafka and kafka-python at their defaults
//	bench pair --loads services            the same with applications that wait for each record, commit or transaction
//	bench figures                          the manual's comparison with Kafka: pair, failover and replace on an idle machine
//	bench regression                       a fixed set of loads on this build and on the last release in turns; names what is worse
//	bench flows                            replication over one connection and over four, each limited to 20 MB/s (root, tc)
//	bench requests                         small produce requests on Millrace, an ideal broker and Kafka; also on a limited disk
//	bench stalls                           latency on three brokers whose disks stall in turn (root)
//	bench overload                         goodput and redundancy at five times the capacity, with three client libraries (root)
//	bench fairness                         a light topic beside greedy producers, and beside consumers that catch up (root, FUSE)
//	bench volumes                          small batches on one limited volume, and with the WAL on a second one (root)
//	bench volumes --against kafka          the same beside Apache Kafka; --loads has real clients' requests
//	bench tasks [-- BROKER FLAGS]          the CPU time of each kind of task per request and per byte, from profiles
//	bench connect                          new TLS connections to a running broker
//
// A single figure from one machine says little, because the machine is shared and its page cache and disk
// carry state. pair therefore starts both brokers and runs each workload on them alternately, varying which
// goes first and flushing all dirty pages before each run. It discards the first round of each workload, repeats it
// on Kafka until that stops getting faster (pair_warm_up.go), and reports the median of the rounds after that.
// The broker's CPU seconds per GB are more stable than throughput, and the
// floor, measured in the same run on the same machine, shows how much of that no broker could avoid.
//
// # Workloads
//
// The workloads are in loads.go. produce keeps a client's buffers full and measures until everything is
// acknowledged. consume reads what produce wrote. latency sends at a steady rate and measures the time to the
// acknowledgement, both from the produce call and from the record's scheduled send time, so that a stall is
// not hidden by the records that it delayed (coordinated omission). steady (steady.go) does the same with the
// records of produce, and reads nothing back. topics creates topics sequentially.
//
// A full-speed produce also has a latency: from the produce call, which blocks while the client's buffers are
// full, to the acknowledgement. It is little more than the buffer size divided by the throughput. It is
// reported with the duration of a produce request, from its first byte on the wire to the last byte of its
// response, with several requests in flight. To show the broker's own contribution, pair repeats each produce
// workload at a steady rate that is the same for both brokers and well below their capacity, measuring from
// the scheduled send time. All of these sample one record in 32. A consumer of old data reports only fetch
// durations; the latency workload measures the time from append to delivery.
//
// The loads of default_clients.go run other client libraries in processes of their own (drivers.go), with
// nothing configured but addresses, TLS, a group id and auto.offset.reset. Their end-to-end latency counts from
// the scheduled send time, so it includes the library's linger.ms.
//
// Transactions also get a second run at a steady rate, because at full speed the faster broker is measured
// under more load. Commit latency is reported with the duration of the whole transaction, because a broker
// may complete a commit while the next transaction waits.
//
// Around each latency workload, pair writes single blocks directly to the disk (disk.go), because an
// acknowledgement that waits for the disk cannot be faster than that. The table shows the disk's own latency
// in the same window.
//
// connect opens connections from several clients, each of which completes a handshake, sends one request and
// disconnects. The relevant figure is the broker's CPU time per connection, because both ends of the
// handshake share the machine. With -resume, clients resume the TLS session of their previous connection if
// the broker allows it. pair --tls generates its own certificates, the same for both brokers.
//
// pair also measures (moments.go) the time from process start to the first acknowledged record, idle resident
// memory, and the time to the first acknowledged record after a SIGKILL with a large amount of stored data.
//
// failover (failover.go, strike.go) starts a cluster, produces to one partition at a steady rate, and fails
// its leader with kill -9, kill -STOP or a graceful restart. It reports the longest time without an
// acknowledgement from then on. The log is then read back, and no acknowledged record may be missing or
// duplicated. The client waits half a second for a response before trying another broker, because a stopped
// process cannot be detected sooner.
//
// move (move.go) produces at a steady rate to partitions that stay and to one that is reassigned. It
// reassigns that one to a new broker, then to another leader among the same brokers, and then reassigns many
// small partitions at once. Latency is measured from the scheduled send time.
//
// queue (queue.go, queue_restart.go) runs one broker after the other, since a consumer has to stay in its group
// across the rounds: Kafka takes seconds to assign partitions to a new one. docs/queues.md has the method.
//
// stalls, overload, fairness and volumes run on a testbed (testbed.go): Millrace on loop devices or in cgroups,
// which are removed afterwards. Each measures its own baseline in the same run. The methods are in
// docs/disks.md, docs/overload.md and docs/performance.md.
//
// # Limited volumes
//
// volumes gives each broker a loop device with a limit of bytes and writes, and starts new brokers for every run. Its
// --loads are raw producers whose requests look like those of a client with a backlog (requests_shapes.go):
//
//	bench volumes --against kafka --loads java:3:12,librdkafka-keyed:3:12 --nodes 3 --rounds 3
//
// The shape java-perf measures with kafka-producer-perf-test instead, which writes as much as a volume takes in
// --duration. Kafka's row is valid only if its volume was the limit. Otherwise, raise --warm-up for its compiler.
//
// Kafka acknowledges from the page cache, so a limit on its process would not slow it down. --writeback, which
// --against kafka implies for all brokers, therefore limits the kernel's writeback too, allows one second's worth of
// dirty pages, and counts the final sync as part of the run (volumes_limits.go). It needs Linux 6.2. The limits name
// only the run's own loop devices, and are removed afterwards. The kernel delays writes in steps of up to 100 ms, so
// compare latencies, including that of --probe, only between the rows of one table.
//
// This command and the broker share the machine's cores, as they do in the benchmarks that others compare
// with.
package main
