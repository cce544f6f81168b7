package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// workloadType connects a workload to plans and runs. Any function but new may be nil.
type workloadType struct {
	// validate checks the workload's part of a plan that was read from a file.
	validate func(*Plan) error
	// shrink returns smaller variants of a plan, the smallest first.
	shrink func(*Plan) []*Plan
	// describe returns the workload's lines in a failure report.
	describe func(*Plan) []string
	// new returns the workload's state for one run, or nil if the plan does not use it. It is nil for a part of the
	// plan that has no state.
	new func(*trial) workload
}

// workloadTypes lists all workloads. Hooks are called in this order, so reordering the list changes what every seed
// does.
func workloadTypes() []workloadType {
	return []workloadType{
		{new: newBasicClients},
		{validate: validateHardware, shrink: unlimitedHardware, describe: describeHardware},
		{validate: validateGroups, new: newConsumerGroups},
		{shrink: fewerCompacted, new: newCompaction},
		{new: newTopicChanges},
		{validate: validateDegraded, new: newDegraded},
		{shrink: fewerTransactions, new: newTxnWorkload},
		{shrink: fewerReassignments, describe: describeReassignments, new: newReassigner},
		{validate: validateMembershipChanges,
			shrink: fewerMembershipChanges, describe: describeMembershipChanges, new: newMembershipChanges},
		{new: newUpgrade},
		{new: newACLChanges},
		{validate: validateLasting, new: newLasting},
		{validate: validateRoutes, shrink: lessRoutes, describe: describeRoutes, new: newReplicationRoutes},
		{validate: validateProcedures, shrink: fewerProcedures, describe: describeProcedures, new: newProcedures},
		{validate: validateQueues, shrink: fewerQueues, describe: describeQueues, new: newQueueWorkload},
		{shrink: fewerSchemas, new: newRegistryClients},
		{validate: validateStreams, shrink: fewerStreams, describe: describeStreams, new: newStreamsWorkload},
		{validate: validateMirror, shrink: lessMirror, describe: describeMirror, new: newMirroring},
		{validate: validateTiering, shrink: lessTiering, describe: describeTiering, new: newTieredStorage},
		{validate: validateTables, shrink: fewerTables, describe: describeTables, new: newIcebergTables},
		{validate: validateScenarios, shrink: fewerScenarios, describe: describeScenarios, new: newClusterScenarios},
		{validate: validateFaults, new: newFaultInjector},
		{validate: validateMajorityLoss, new: newMajorityLoss},
		{shrink: lessRest, describe: describeRest, new: newResting},
		{validate: validateWALVolumes, shrink: fewerWALVolumes, describe: describeWALVolumes, new: newWALOperator},
		{validate: validateLimits, shrink: fewerLimits, describe: describeLimits, new: newLoweredLimits},
		{validate: validateAge, shrink: lessAge, describe: describeAge, new: newOldCluster},
	}
}

// workload is one kind of load or fault in a run, with its own state and checks. Implementations embed noHooks and
// override what they need. A hook that returns false ends the run; that is a failure only if it has called trial.failf.
// needsLoad is the exception: its result only extends the load.
type workload interface {
	// configure adjusts a broker's configuration before each start.
	configure(b *broker, c *node.Config)
	// createTopics runs before the load, while the brokers start.
	createTopics(c *client.Client) bool
	// ownTopics lists the workload's topics that must replicate like those of the plan.
	ownTopics() []ownTopic

	// actor returns the task for entries of Plan.Actors of this kind, or nil if the kind is another workload's.
	actor(kind string) actorFunc
	// start starts the workload's other tasks, usually by trial.spawn. They run until trial.stop is set.
	start()
	// needsLoad keeps the load running after the plan's target was reached.
	needsLoad() bool
	// extraPause is added to every actor's pause between requests.
	extraPause() time.Duration

	// converge waits for the workload's operations to finish in a cluster without faults. catchUp is the extra time
	// that throttled replication may take. Workloads converge in reverse order, since later ones cause work for earlier
	// ones. It is not called with a single broker.
	converge(catchUp time.Duration) bool
	// readBack reads and verifies the workload's data, once before the final restart and once after it.
	readBack(when string) bool
	// at runs the workload's step for a phase after the load.
	at(p phase) bool

	// status describes, for a failure report, what the workload is waiting for.
	status() string
	// coverage adds the states that the workload reached to Result.Reached.
	coverage(counts map[string]int)
}

// phase is a stage of a run from the end of the load on. The constants are in chronological order.
type phase int

const (
	phaseLoaded     phase = iota // the load has reached its target, and still runs
	phaseRepaired                // load and faults have ended, and the brokers run
	phaseStable                  // all replicas are in sync; a workload may inject a fault of its own, and heal it
	phaseHealed                  // no fault will follow, and all data was read back
	phaseReplicated              // every replica has applied everything
	phaseStopped                 // the brokers have shut down, so their files can be read
	phaseRestarted               // the brokers have restarted, and all data was read back again
)

// actorFunc is the task of the i-th actor of a plan.
type actorFunc func(i int, name string, d *sim.Draws, a ActorPlan)

// ownTopic is a topic that belongs to a workload.
type ownTopic struct {
	*topicState
	// compacted topics are spared silent corruption, and their replicas are not compared byte by byte.
	compacted bool
	// tracked is set if the workload reports high watermarks to the oracle, so that the run can wait for replicas to
	// reach them.
	tracked bool
}

// noHooks is a workload that does nothing.
type noHooks struct{}

func (noHooks) configure(*broker, *node.Config)  {}
func (noHooks) createTopics(*client.Client) bool { return true }
func (noHooks) ownTopics() []ownTopic            { return nil }
func (noHooks) actor(string) actorFunc           { return nil }
func (noHooks) start()                           {}
func (noHooks) needsLoad() bool                  { return false }
func (noHooks) extraPause() time.Duration        { return 0 }
func (noHooks) converge(time.Duration) bool      { return true }
func (noHooks) readBack(string) bool             { return true }
func (noHooks) at(phase) bool                    { return true }
func (noHooks) status() string                   { return "" }
func (noHooks) coverage(map[string]int)          {}

// newWorkloads returns the workloads that the run's plan uses.
func newWorkloads(t *trial) (list []workload) {
	for _, kind := range workloadTypes() {
		if kind.new == nil {
			continue
		}
		if w := kind.new(t); w != nil {
			list = append(list, w)
		}
	}
	return list
}

// workloadOf returns the run's workload of a type, for a workload that builds on another; nil if the plan does not use
// it.
func workloadOf[W workload](t *trial) (none W) {
	for _, w := range t.workloads {
		if found, ok := w.(W); ok {
			return found
		}
	}
	return none
}

// enter runs every workload's step for a phase, and reports whether the run continues.
func (t *trial) enter(p phase) bool {
	return all(t.workloads, func(w workload) bool { return w.at(p) })
}

// ownTopics lists the topics of all workloads.
func (t *trial) ownTopics() (list []ownTopic) {
	for _, w := range t.workloads {
		list = append(list, w.ownTopics()...)
	}
	return list
}

// spawn starts a task of the load. The run waits for it after setting t.stop.
func (t *trial) spawn(name string, task func()) {
	t.loadTasks++
	d := &t.diagnostics
	d.clients = append(d.clients, name)
	t.host.Tasks.Go(name, func() {
		task()
		t.loadTasks--
		i := slices.Index(d.clients, name)
		d.clients = slices.Delete(d.clients, i, i+1)
		t.changed.Wake()
	})
}

// actorTaskNames has the task names for the kinds of actors whose names in plan files do not say what they do.
var actorTaskNames = map[string]string{
	"looker":          "offset poller",
	"offsets":         "offset committer",
	kindACLs:          "ACL admin",
	kindMember:        "group member",
	kindMetadata:      "metadata client",
	kindOffsetDeleter: "offset deleter",
	kindWatcher:       "group watcher",
	kindZombie:        "group zombie",
}

// startActors starts a task for each of the plan's actors.
func (t *trial) startActors() {
	for i, a := range t.plan.Actors {
		name := fmt.Sprintf("%s-%d", a.Kind, i)
		t.spawn(fmt.Sprintf("%s %d", cmp.Or(actorTaskNames[a.Kind], a.Kind), i), func() {
			d := t.world.Draws("actor/" + name)
			for _, w := range t.workloads {
				if act := w.actor(a.Kind); act != nil {
					act(i, name, d, a)
				}
			}
		})
	}
}
