package trial

import "millrace/sim"

// feature is a workload or a family of faults that each seed draws independently of all others.
type feature struct {
	name string
	// chance is the probability that a seed draws the feature. TestEveryPairMeets needs about 0.1 or more.
	chance float64
	// cluster restricts the feature to plans with three or more brokers.
	cluster bool
	// add puts the feature into a plan. It may adapt to earlier rows, but must not remove their features.
	add func(*sim.Draws, *Plan)
	// in reports whether a plan has the feature. Rows without it only vary settings, and are added to every plan.
	in func(*Plan) bool
	// evidence lists keys of Result.Fired and Result.Reached. Any of them shows that the feature was exercised.
	evidence []string
}

// The features that callers of Generate require.
const (
	Transactions      = "transactions"
	Reassignments     = "reassignments"
	MembershipChanges = "membership changes"
	ShareGroups       = "share groups"
	Mirroring         = "mirroring"
	Tiering           = "tiered storage"
	Tables            = "Iceberg tables"
	Routes            = "replication routes"
	Rest              = "coming to rest"
	MajorityLoss      = "majority loss"
)

// The other features that exclusions or tests refer to.
const (
	featureDiskErrors = "disk errors"
	featureBitFlips   = "bit flips"
	featureSectors    = "corrupt sectors"
	featureBrokerLoss = "broker loss"
	featureDegraded   = "degraded modes"
	featureBalancing  = "balancing"
	featureLasting    = "lasting faults"
	featureACLs       = "ACL changes"
	featureSchemas    = "schema registry"
	featureUpgrade    = "upgrade"
)

// features is the table from which plans are drawn, in the order in which they are added. docs/simulation-plans.md repeats it.
var features = append([]feature{
	{name: "network faults", chance: 0.8, cluster: true, add: addNetworkFaults, in: withFault(FaultPlan.network),
		evidence: []string{"cut", "clog", "clog one way", "slow link", "reset of a pair", "half-open"}},
	{name: "pauses", chance: 0.35, cluster: true, add: addPauses, in: withFaultKind(faultPause),
		evidence: []string{"pause"}},
	{name: "restarts", chance: 0.28, cluster: true, add: addRestarts, in: withFaultKind(faultRestart, faultLoop),
		evidence: []string{"restart in order", "crash loop"}},
	{name: "name resolution", chance: 0.2, cluster: true, add: addNameFaults, in: withFault(FaultPlan.affectsNames),
		evidence: []string{"slow look-up", "failed look-up", "stale look-up"}},
	{name: "leader transfers", chance: 0.4, cluster: true, add: addTransfers, in: withFaultKind(faultTransfer),
		evidence: []string{"leader transfer"}},
	{name: "clock jumps", chance: 0.2, add: addClockJumps, in: (*Plan).wallClockJumps,
		evidence: []string{"wall clock forward", "wall clock back"}},
	{name: "slow or full disks", chance: 0.35, cluster: true, add: addSlowOrFullDisks,
		in:       withFaultKind(faultSlowDisk, faultStuckDisk, faultFullDisk),
		evidence: []string{"disk slowed down", "stuck disk", "disk nearly full"}},
	{name: featureDiskErrors, chance: 0.17, cluster: true, add: addDiskErrors,
		in:       withFaultKind(faultDiskError, faultNoSpace),
		evidence: []string{"write failed", "durable write failed", "sync failed", "no space"}},
	{name: featureBitFlips, chance: 0.25, cluster: true, add: addBitFlips, in: withFault(FaultPlan.flipsSegmentBits),
		evidence: []string{"bit rot", "rot on read"}},
	{name: featureSectors, chance: 0.25, cluster: true, add: addCorruptSectors,
		in:       withFault(FaultPlan.corruptsSegmentSectors),
		evidence: []string{"bad sector", "misdirected write", "stale read", "acknowledged write gone after a power cut"}},
	{name: featureBrokerLoss, chance: 0.45, cluster: true, add: addBrokerLoss, in: withFault(FaultPlan.mayLoseBroker),
		evidence: []string{reachedBrokerLost}},

	{name: "consumer groups", chance: 0.45, add: addGroups, in: withActor(kindMember),
		evidence: []string{"(groups) settled"}},
	{name: "compaction", chance: 0.4, add: addCompacted, in: func(p *Plan) bool { return len(p.Compacted) > 0 },
		evidence: []string{"(tables) made of compacted topics"}},
	{name: "topic changes", chance: 0.25, add: addMetadata, in: withActor(kindMetadata),
		evidence: []string{"(metadata) an operation recorded"}},
	{name: "offset deletion", chance: 0.25, add: addOffsetDeleters, in: withActor(kindOffsetDeleter),
		evidence: []string{"(groups) deletion of an offset", "(groups) deletion of the group"}},
	{name: "tuning", add: drawTuning},
	{name: "idle periods", chance: 0.3, cluster: true, add: addIdlePeriods,
		in: func(p *Plan) bool { return len(p.Lulls) > 0 }, evidence: []string{"(load) a lull"}},
	{name: featureDegraded, chance: 0.1, add: addDegraded, in: func(p *Plan) bool { return p.Plight != nil },
		evidence: []string{"nearly full disk under groups", "nearly full follower", "repairing leader", "majority lost"}},
	{name: Transactions, chance: 0.3, add: addTransactions, in: func(p *Plan) bool { return p.Transactions != nil },
		evidence: []string{"(transactions) committed", "(transactions) aborted"}},
	{name: "caches", add: drawCaches},
	{name: "limits", add: drawLoweredLimits},
	{name: featureAge, chance: 0.1, add: addAge, in: func(p *Plan) bool { return p.Age != nil },
		evidence: []string{reachedOldCluster}},
	{name: featureBalancing, chance: 0.4, cluster: true, add: func(_ *sim.Draws, p *Plan) { p.balance() },
		in: func(p *Plan) bool { return p.Nodes > 1 && p.balances() }, evidence: []string{reachedAutomaticMove}},
	{name: featureLanes, chance: 0.1, add: addLanes,
		in: func(p *Plan) bool { return p.Broker.AddedLanes > 0 }, evidence: []string{reachedLaneMove}},
	{name: Reassignments, chance: 0.2, cluster: true, add: addReassignments,
		in: func(p *Plan) bool { return len(p.Moves) > 0 }, evidence: []string{"move asked for"}},
	{name: MembershipChanges, chance: 0.1, cluster: true, add: addMembershipChanges,
		in: func(p *Plan) bool { return len(p.Builds) > 0 }, evidence: []string{reachedMembershipChange}},
	{name: featureUpgrade, chance: 0.25, add: addUpgrade, in: func(p *Plan) bool { return p.Upgrade != nil },
		evidence: []string{upgraded}},
	{name: featureACLs, chance: 0.15, add: addACLs, in: withActor(kindACLs),
		evidence: []string{"(rights) a change answered"}},
	{name: featureLasting, chance: 0.13, cluster: true, add: drawLasting,
		in: func(p *Plan) bool { return p.Lasting != nil }, evidence: lastingKinds},
	{name: ShareGroups, chance: 0.2, add: addQueues, in: func(p *Plan) bool { return p.Queues != nil },
		evidence: []string{"(queues) deliveries"}},
	{name: featureSchemas, chance: 0.1, add: addSchemas,
		in: func(p *Plan) bool { return p.Schemas != nil }, evidence: []string{"(schemas) registered"}},
	{name: "streams groups", chance: 0.12, add: addStreams,
		in: func(p *Plan) bool { return p.Streams != nil }, evidence: []string{"(streams) settled"}},
	{name: Mirroring, chance: 0.09, add: addMirror, in: func(p *Plan) bool { return p.Mirror != nil },
		evidence: []string{"(mirror) compared with its source"}},
	{name: Tiering, chance: 0.12, add: addTiering, in: func(p *Plan) bool { return p.Tiering != nil },
		evidence: []string{"(tiering) objects written"}},
	{name: Tables, chance: 0.12, add: addTables, in: func(p *Plan) bool { return p.Tables != nil },
		evidence: []string{reachedTableRows}},
	{name: Rest, chance: 0.2, add: addRest, in: func(p *Plan) bool { return p.Rest != nil }, evidence: []string{reachedRest}},
	{name: featureWALVolumes, chance: 0.2, add: addWALVolumes, in: func(p *Plan) bool { return len(p.WALVolumes) > 0 },
		evidence: []string{reachedWrongWAL}},
	{name: Routes, chance: 0.2, cluster: true, add: addRoutes, in: func(p *Plan) bool { return p.Routes != nil },
		evidence: []string{reachedRouted}},
	{name: "limited hardware", chance: 0.1, add: addHardware, in: func(p *Plan) bool { return p.Hardware != nil },
		evidence: []string{reachedVolumeRequest}},

	{name: "replicas", add: addReplicasForDataLoss},
	{name: MajorityLoss, cluster: true, add: addMajorityLoss, in: func(p *Plan) bool { return p.Beyond != nil }},
}, procedureFeatures()...)

// exclusion says why no generated plan has a feature together with any of some others.
type exclusion struct {
	feature string
	others  []string
	reason  string
}

// exclusions lists all pairs of features that cannot meet. docs/simulation-plans.md repeats it.
var exclusions = []exclusion{
	{featureBrokerLoss, []string{featureDegraded, featureLasting},
		"these check availability while one broker fails, and a second failed broker leaves three replicas no majority"},
	{featureBrokerLoss, []string{MembershipChanges},
		"a drain cannot finish while a broker stays lost; the operator destroys and replaces a disk instead"},
	{Mirroring, []string{featureBitFlips},
		"no checksum of the Kafka protocol covers the offset and leader epoch of a fetched batch"},
	{procedureQuorum, []string{Mirroring}, "it ends the run, and a mirror is compared with its source only after that point"},
	{MajorityLoss, []string{featureDegraded, featureLasting, Mirroring, Tiering, Tables, Rest,
		procedureInvalid, procedureHealth, procedureExpiry, procedureResume, procedureOverload, procedureSnapshots,
		procedureMistakes, procedureOutages, procedureBadDisks, procedureMaintain, procedureRelaxed, procedureErasure,
		procedureNamespaces, procedureCopy, procedureDeclared, procedureWidth, procedureNeighbour, procedureQuorum},
		"these are checked in a recovered cluster, and the run ends without one"},
	{MajorityLoss, []string{featureDiskErrors, featureBitFlips, featureSectors, featureBrokerLoss},
		"its check must know which copies are intact"},
	{MajorityLoss, []string{featureBalancing, featureLanes, MembershipChanges},
		"its check must know which brokers hold the replicas and form a majority"},
}
