package schedule

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgregory.net/rapid"

	"millrace/millracetest"
)

// Options say which schedules to generate. Only Brokers is required.
type Options struct {
	// Brokers is the size of the cluster.
	Brokers int
	// Topics, with their numbers of partitions, Groups and TransactionalIDs are those whose leaders and coordinators may move.
	Topics                   map[string]int32
	Groups, TransactionalIDs []string
	// Rules are the protocol faults to choose from. The default drops the response to one write or commit, which
	// clients absorb, or fails one with an error that they do not retry.
	Rules []millracetest.Rule
	// Kinds are the kinds of faults, mildest first. The default is all that the other options allow.
	Kinds []Kind
	// MaxFaults limits the length of a schedule; default 5.
	MaxFaults int
	// MaxDuration limits a fault's duration; default one minute, which exceeds the clients' default session timeout. The time between
	// faults is at most a tenth of it.
	MaxDuration time.Duration
}

// Generator returns a generator of schedules. They shrink towards fewer faults, earlier Kinds, fewer brokers and shorter times.
// It panics if the options are invalid, as rapid's generators do.
func Generator(o Options) *rapid.Generator[Schedule] {
	faults := rapid.SliceOfN(FaultGenerator(o), 0, cmp.Or(o.MaxFaults, 5))
	return rapid.Map(faults, func(f []Fault) Schedule { return f })
}

// FaultGenerator returns a generator of single faults, for a test that runs them between its own steps, as in rapid's T.Repeat.
func FaultGenerator(o Options) *rapid.Generator[Fault] {
	if o.Brokers < 1 || o.MaxFaults < 0 || o.MaxDuration < 0 {
		panic("schedule: Options.Brokers must be the size of the cluster, and the limits must not be negative")
	}
	if len(o.Rules) == 0 {
		o.Rules = []millracetest.Rule{
			{API: "Produce", Action: millracetest.DropResponse, Times: 1},
			{API: "Produce", Error: "POLICY_VIOLATION", Times: 1},
			{API: "OffsetCommit", Action: millracetest.DropResponse, Times: 1},
			{API: "OffsetCommit", Error: "ILLEGAL_GENERATION", Times: 1},
			{API: "Produce", Error: "TOPIC_AUTHORIZATION_FAILED", Times: 1},
			{API: "TxnOffsetCommit", Error: "ILLEGAL_GENERATION", Times: 1},
		}
	}
	for _, k := range o.Kinds {
		if !slices.Contains(o.possible(), k) {
			panic(fmt.Sprintf("schedule: the fault %q is unknown, or needs more brokers or the names of what it moves", k))
		}
	}
	if len(o.Kinds) == 0 {
		o.Kinds = o.possible()
	}
	o.MaxDuration = cmp.Or(o.MaxDuration, time.Minute)
	return rapid.Custom(o.draw)
}

func (o Options) possible() []Kind {
	several := o.Brokers > 1
	needs := map[Kind]bool{
		MoveLeader: several && len(o.Topics) > 0, MoveGroupCoordinator: several && len(o.Groups) > 0,
		MoveTransactionCoordinator: several && len(o.TransactionalIDs) > 0, Partition: several,
	}
	all := []Kind{Disconnect, MoveLeader, MoveGroupCoordinator, MoveTransactionCoordinator, Inject, Stop, Kill, PowerOff, Pause, Partition, Isolate, FillDisk}
	return slices.DeleteFunc(all, func(k Kind) bool {
		met, conditional := needs[k]
		return conditional && !met
	})
}

func (o Options) draw(t *rapid.T) Fault {
	f := Fault{Kind: rapid.SampledFrom(o.Kinds).Draw(t, "kind"), After: durations(o.MaxDuration/10).Draw(t, "after")}
	// Every kind draws the same values, so that shrinking can change the kind alone.
	lasts, which := durations(o.MaxDuration).Draw(t, "for"), rapid.IntRange(0, 1<<10).Draw(t, "which")
	first, count := rapid.IntRange(0, o.Brokers-1).Draw(t, "first"), rapid.IntRange(1, o.Brokers).Draw(t, "count")
	switch f.Kind {
	case MoveLeader:
		f.Name = slices.Sorted(maps.Keys(o.Topics))[which%len(o.Topics)]
		f.Partition = int32(which/len(o.Topics)) % max(o.Topics[f.Name], 1)
	case MoveGroupCoordinator:
		f.Name = o.Groups[which%len(o.Groups)]
	case MoveTransactionCoordinator:
		f.Name = o.TransactionalIDs[which%len(o.TransactionalIDs)]
	case Inject:
		f.Rule, f.For = o.Rules[which%len(o.Rules)], lasts
	default:
		if f.Kind == Partition {
			count = min(count, o.Brokers-1)
		}
		for i := range count {
			f.Brokers = append(f.Brokers, int32((first+i)%o.Brokers+1))
		}
		slices.Sort(f.Brokers)
		if f.Kind != Disconnect {
			f.For = lasts
		}
	}
	return f
}

// durations has few values, since each step of shrinking runs a whole test.
func durations(most time.Duration) *rapid.Generator[time.Duration] {
	steps := []time.Duration{10 * time.Millisecond, 250 * time.Millisecond, time.Second, 5 * time.Second, 15 * time.Second, time.Minute}
	return rapid.SampledFrom(append(slices.DeleteFunc(steps, func(d time.Duration) bool { return d >= most }), most))
}
