package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/api/health/healthtest"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
)

// actionCase causes a problem, and returns what an operator does by its action.
type actionCase struct {
	nodes  int
	tiered bool
	// secured is set if the brokers have an authorizer.
	secured bool
	// probed is set if /readyz of some broker must name the problem too.
	probed bool
	cause  func(*configWorld) (follow func())
}

var actionCases = map[*health.Kind]actionCase{
	health.BrokerDown:      {nodes: 3, cause: killBrokers(2)},
	health.UnderReplicated: {nodes: 3, cause: killBrokers(2)},
	health.Offline:         {nodes: 3, cause: killBrokers(1, 2)},
	health.MetadataQuorum:  {nodes: 3, probed: true, cause: killBrokers(1, 2)},
	health.UnderMinISR:     {nodes: 3, cause: fallBelowMinISR},
	health.BrokerStopping:  {nodes: 3, probed: true, cause: stopSlowly},
	health.MetadataStale:   {nodes: 3, probed: true, cause: delayMetadata},
	health.ReplicaRetired:  {nodes: 3, probed: true, cause: loseAcknowledgedWrites},
	health.ReplicaDiverged: {nodes: 3, probed: true, cause: returnToStaggeredSnapshots},
	health.RecoveryRefused: {nodes: 3, cause: recoverBesideQuorum},
	health.LinkRelayed:     {nodes: 3, cause: cutLink},
	health.CheckFailed:     {nodes: 3, cause: pauseBroker},

	health.ReplacementWaiting: {nodes: 3, cause: startOnUnmountedVolume},
	health.StateFilling:       {cause: fillStateWithSegments},
	health.CoordinatorFilling: {cause: fillCoordinatorWithGroups},
	health.NamespaceFilling:   {cause: useBudget(85)},
	health.NamespaceFull:      {cause: useBudget(100)},
	health.ClockSkew:          {nodes: 3, cause: setClockBack},
	health.DeletionsWaiting:   {nodes: 3, cause: expireWithoutQuorum},

	health.DiskStalled:     {nodes: 3, probed: true, cause: hangDisk},
	health.DiskSlow:        {nodes: 3, probed: true, cause: slowDownDisk},
	health.DiskFull:        {probed: true, cause: fillDataVolume(100)},
	health.DiskFilling:     {cause: fillDataVolume(93)},
	health.DiskHeld:        {cause: forgetQueueOnLowDisk},
	health.WALFull:         {probed: true, cause: fillWALVolumeAndBeRefused},
	health.WALFilling:      {cause: fillWALVolume(93)},
	health.InodesFull:      {probed: true, cause: useInodes(95)},
	health.InodesFilling:   {cause: useInodes(85)},
	health.CompactionStuck: {cause: starveCompaction},
	health.WritingTwice:    {cause: saturateWithSmallBatches},

	health.ReplicationRoute:       {nodes: 3, tiered: true, cause: hangRoute},
	health.RemoteDeletionsFailing: {tiered: true, cause: refuseDeletions},
	health.RemoteFull:             {nodes: 3, tiered: true, cause: exceedQuota},
	health.RemoteCredentials:      {tiered: true, cause: breakCredentials},
	health.RestoreUnfinished:      {tiered: true, cause: interruptRestore},

	health.TableFailing:        {cause: failTableBucket},
	health.TableIncompleteRows: {cause: loseLargeValue},
	health.TableMissingColumns: {cause: omitColumn},
	health.TableUnrepeatedRows: {cause: omitRowFromSnapshot},
	health.TableNearRetention:  {cause: approachTableRetention},

	health.RegistryFilling: {cause: fillRegistry},

	health.TransactionsTorn:    {nodes: 3, cause: tearTransaction},
	health.WaitingLetters:      {cause: omitDeadLetterTopic},
	health.QueueBlocked:        {cause: exceedWaitingLimit},
	health.QueueKeyLimit:       {cause: exceedKeyLimit},
	health.QueueKeysMoved:      {cause: addPartitionsUnderBacklog},
	health.OffsetBeyondEnd:     {cause: commitBeyondEnd},
	health.QueueLocksExpiring:  {cause: outlastLocks},
	health.QueueRecordsGivenUp: {cause: rejectWithoutLetter},
	health.QueueRecordsSkipped: {cause: receiveWithoutQueue},
	health.QueueHoldIgnored:    {cause: endHold},
	health.QueueCopiesDenied:   {secured: true, cause: denyCopies},
	health.QueueCopiesOmitted:  {cause: fillNamespaceOfLetters},
	health.QueueNearRetention:  {cause: approachQueueRetention},
	health.QueueRecordsRemoved: {cause: removeUnfinishedRecords},
}

// TestActions follows the action of each kind of problem. The health report, the metric and /readyz must agree on the way.
func TestActions(t *testing.T) {
	healthtest.Run(t, healthtest.Simulator, actionCases, func(t *testing.T, k *health.Kind, c actionCase) {
		world := dynamicCase{nodes: c.nodes, replicas: int16(c.nodes), tiered: c.tiered, run: func(x *configWorld) { x.followAction(k, c) }}
		world.secured = c.secured
		if err := world.runFor(catalog.ResourceTopic, "t", config.Route); err != nil {
			t.Error(err)
		}
	})
}

func (x *configWorld) followAction(k *health.Kind, c actionCase) {
	x.awaitHealthy()
	x.want(!x.reports(k), "got %s before its cause, want no %s", x.healthAt(0), k.Name)
	follow := c.cause(x)
	p := x.awaitProblem(k)
	x.want(p.Severity == k.Severity && p.Cause != "" && p.Action == k.ActionFor(p.Subject), "got %+v, want a cause, and the rest of %+v", p, k)
	if !k.OnRequest {
		x.await("the metric counts "+k.Name, func() bool { return x.countedProblems(k) > 0 })
	}
	if c.probed {
		x.await("/readyz has the action of "+k.Name, func() bool { return x.probesName(p) })
	}
	follow()
	x.await(k.Name+" ends", func() bool { return !x.reports(k) })
	x.awaitHealthy()
	x.await("the metric and /readyz no longer have "+k.Name, func() bool { return x.countedProblems(k) == 0 && !x.probesName(p) })
}

// problems returns the errors and warnings that the first broker reports.
func (x *configWorld) problems() []health.Problem {
	r, err := health.Decode([]byte(x.healthAt(0)))
	x.must(err)
	x.want(r.Healthy == (len(r.Problems) == 0), "got %+v, want it healthy exactly if it has no problems", r)
	misplaced := slices.ContainsFunc(r.Problems, func(p health.Problem) bool { return p.Severity != health.Error }) ||
		slices.ContainsFunc(r.Warnings, func(p health.Problem) bool { return p.Severity != health.Warning })
	x.want(!misplaced, "got %+v, want only errors among the problems, and only warnings among the warnings", r)
	return slices.Concat(r.Problems, r.Warnings)
}

func (x *configWorld) reports(k *health.Kind) bool { return slices.ContainsFunc(x.problems(), k.Is) }

func (x *configWorld) awaitProblem(k *health.Kind) health.Problem {
	var all []health.Problem
	x.await("the health has "+k.Name, func() bool {
		all = x.problems()
		return slices.ContainsFunc(all, k.Is)
	})
	return all[slices.IndexFunc(all, k.Is)]
}

// onEachBroker calls a function in a task of each running broker, and gives them time to return.
func (x *configWorld) onEachBroker(call func(*node.Broker)) {
	for i, n := range x.brokers {
		n.Go("probe", func() { call(x.started[i]) })
	}
	x.h.Clock.Sleep(50 * time.Millisecond)
}

// countedProblems returns the sum of millrace_health_problems for a kind, over all brokers.
func (x *configWorld) countedProblems(k *health.Kind) (sum float64) {
	labels := [][2]string{{"kind", k.Name}, {"severity", string(k.Severity)}}
	x.onEachBroker(func(b *node.Broker) {
		for _, m := range b.Metrics() {
			for _, s := range m.Samples {
				if m.Name == "millrace_health_problems" && slices.Equal(s.Labels, labels) {
					sum += s.Value
				}
			}
		}
	})
	return sum
}

// probesName reports whether a readiness condition of some broker has the kind and the action of a problem.
func (x *configWorld) probesName(p health.Problem) (found bool) {
	x.onEachBroker(func(b *node.Broker) {
		for _, c := range b.Conditions() {
			if !c.Met && c.Kind == p.Kind && c.Action == p.Action {
				found = true
			}
		}
	})
	return found
}
