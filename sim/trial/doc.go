// Package trial runs one seed of the simulator: a cluster of any size under load and faults, with checks of what
// their clients observed. docs/internals/simulator-checks.md defines the checks, which comments cite by number (M5,
// T9, Q3).
//
// [Draw] generates the plan of a seed: the options of the world, brokers and topics, the actors, the crashes and the
// other faults. A [Plan] is data: it can be written, read back ([ReadPlan]) and shrunk ([Reductions]). [Run] executes
// it:
//
//  1. Load (drive.go). The workloads' clients run. Each crash of the plan follows a number of acknowledged records. It
//     kills a process, or cuts the power of one node or all. The other faults affect links, processes and disks; those
//     that destroy data affect one node. A plan with cluster scenarios (scenarios.go) runs those instead, and
//     measures their costs (cost.go).
//  2. Repair. Faults end. Every outstanding batch must get a response, and every group must become stable.
//  3. Liveness, in a cluster (liveness.go). Every partition must accept records, and every replica must catch up.
//  4. In some plans, a degraded mode (degraded.go) or a lasting fault (lasting.go), with deadlines for clients. After
//     this step the cluster counts as healed.
//  5. Verification (verify.go). Everything is read from the start. In some plans the cluster must then come to rest
//     (rest.go). The brokers shut down gracefully and must leak nothing, their segments must be identical
//     (replicas.go), and everything is read again after a restart.
//  6. In some plans, a new cluster with ballast, large counters and skipped days (age.go).
//
// Throughout, the oracle (oracle.go) compares each response with what was sent, acknowledged and read before. At every
// acks=all response, the durability checker (durability.go) makes an inspection: it computes what a power failure of
// all nodes would leave on the disks. A run with too few acknowledged records, crashes, segment rolls or checkpoints
// fails with [ErrEmpty]. Every other failure names its check (violations.go). In every fourth seed the brokers also
// check their internal invariants (invariants.go). The report of a failure (report*.go) adds the state of the partition
// or group concerned, and the active faults.
//
// # Terms
//
//   - The world (sim.World) is the simulated scheduler, network, disks and clocks. A node is one of its machines. Each
//     broker has a node, and all clients share one. Durations are in simulated time.
//   - A task is a simulated thread. One runs at a time, and another may take over at each yield, that is, at a call to
//     the host interface, even one that only reads the clock.
//   - The trace is the sequence of all events of a run. Its hash identifies the run, and depends on task names, client
//     ids, the labels of random streams and the order of yields.
//   - To draw is to take a value from a named, seeded random stream (sim.Draws).
//   - The driver is the task that steps through the plan. An actor is a client task, and an operator is one that
//     administers the cluster. A zombie resends other clients' old requests. An incarnation is the life of a client
//     between two of its restarts.
//   - A broker process is one start of a broker, identified by the broker's start count (boots).
//   - A crash point makes a process crash at its n-th yield, send, write, sync or directory change after it is armed.
//   - A lost broker is one that is not expected to work again, for example because its disk was replaced. All others
//     are live, even while they are down.
//   - A request has an unknown outcome if it got no definite response. It may take effect at any later time.
//   - The history is the list of client operations that package linearizability checks after the run.
//   - A shard is a Raft group that replicates many partitions. A reassignment moves a partition to another shard.
//     Shard 0 holds the cluster metadata (package catalog), and its leader is the controller. An image is one version
//     of that metadata.
//   - A survey (shard.Survey) is what a read-only parse of a broker's write-ahead log (WAL) shows of one partition.
//   - A scrub is a broker's background verification of its segments. Its reserve is the free disk space below which it
//     rejects produce requests.
//   - A queue is the state of one share group in one partition. A job is a record that share groups process, and an
//     era is the period between two resets of such a group.
//   - An order is an input record of a transactional consume-transform-produce loop.
//   - A site is one cluster in a run that has several, for mirroring or a restore.
//   - The bucket, or store, is the simulated object store of tiered storage and backups. A part is an object with
//     uploaded log data. A decision is an object that names others to be deleted after a grace period.
//
// Some fields of [Plan] have other names, because they are the format of plan files: Moves are reassignments, Builds
// membership changes, Lulls idle periods, Plight a degraded mode, and Beyond the loss of a majority.
//
// # Adding a workload
//
// A workload is one kind of load or fault with its own state and checks; compacted.go is an example, and workloadTypes
// lists them all. The tiering workload (tiering*.go) can end with a scenario of operator mistakes with backups and
// buckets (careless*.go), or with two runs from one snapshot (snapshots*.go). A sequential script needs less: a function
// and an entry in procedureKinds (procedures.go).
//
//  1. Describe it in the plan: a field of [Plan] with the tag omitempty, or a new kind of actor. Write a function that
//     adds it to a plan, and one that returns smaller plans.
//  2. Define a type that embeds noHooks and holds the state, and override the hooks of the workload interface that it
//     needs (workload.go). Start tasks with trial.spawn, end them when trial.stop is set, and take randomness from a
//     named stream of sim.World.Draws. Report a violation with trial.violate, which takes its check.
//  3. Add one entry to workloadTypes, after the workloads that it depends on. Add a row to the table in features.go
//     and to its copy in docs/simulation-plans.md. A feature must work with all others, unless exclusions gives a reason.
//  4. Declare each new check in sim/internal/checks, give it a row in docs/internals/simulator-checks.md, and plant a
//     bug that it detects. What a check forgives, or a plan avoids, is an exemption (exemptions.go).
//
// Seeds that do not draw the new workload keep their trace hashes.
package trial
