package verdict

import (
	"fmt"
	"slices"
)

// Habits are what the program's requests show without any fault.
type Habits struct {
	// WeakWrite is a write of output that did not wait for all replicas.
	WeakWrite *WeakWrite
	// PlainCommit is true if an offset advanced outside a transaction, and OffsetsInTransaction if one did inside.
	PlainCommit, OffsetsInTransaction bool
	// NoGeneration is true if a group's member sent offsets to a transaction without its generation.
	NoGeneration bool
	// NeverCommits is true if the program joined a group, and no commit succeeded.
	NeverCommits bool
	// UncommittedInput is true if the input was fetched with read_uncommitted.
	UncommittedInput bool
	// ShareGroup is true if a share group reads the input. BrokerSession is true if the brokers set the session timeout.
	ShareGroup, BrokerSession bool
	// CommitInterval is the time between offset commits outside transactions.
	CommitInterval Time
}

// WeakWrite is a produce request with acks 0 or 1.
type WeakWrite struct {
	Client, Topic string
	Acks          int16
}

const commitAdvice = "Commit at least every 30 seconds, and log failed commits: old clients send versions that Kafka 4 has removed. " +
	"If the offsets are stored elsewhere, use --check."

func (h *History) habits() (all []Finding) {
	e, b := h.Expect, h.Habits
	add := func(check Check, title, cause, fix string) *Finding {
		all = append(all, Finding{Check: check, Count: 1, Title: title, Cause: cause, Fix: fix})
		return &all[len(all)-1]
	}
	if w := b.WeakWrite; w != nil {
		f := add(CheckProgram, fmt.Sprintf("the program writes %s with acks=%d", w.Topic, w.Acks),
			"The producer does not wait for all replicas, so a failover loses its last writes.", h.library(w.Client).fix(acksAll))
		if e.Guarantee != "" && (h.Nodes > 1 || w.Acks == 0) {
			f.Check, f.Fails = CheckLoss, true
		}
	}
	if b.PlainCommit && len(h.Inits) > 0 {
		add(CheckDuplicates, "the program uses transactions, but commits offsets outside them",
			"A crash between the two commits repeats or loses records.", h.plainCommitFix())
	}
	if b.NoGeneration {
		add(CheckDuplicates, "the program sends offsets to its transactions without the group's generation",
			"An instance that has lost its partitions can still commit, unless its successor has the same transactional id.",
			"Pass the consumer's current group metadata with the offsets, and test with --instances 2.")
	}
	switch {
	case !b.NeverCommits || h.Calm:
	case b.ShareGroup:
		add(CheckProgram, "the program joined a share group, but never accepted or rejected a record", "", "Log failed acknowledgements.")
	default:
		add(CheckProgram, "the program joined a group, but never committed an offset", "", commitAdvice)
	}
	if _, latest := h.SkippedTo[Partition{Topic: e.From}]; latest && e.Guarantee != "" && len(h.Advances) > 0 {
		add(CheckProgram, "a new consumer starts at the end of "+e.From, "A crash before the first commit, or a new partition, loses records.", h.library("").fix(fromStart))
	}
	for _, topic := range e.Outputs() {
		written := slices.ContainsFunc(h.Records, func(r Record) bool { return r.Topic == topic })
		if written && !slices.ContainsFunc(h.Records, func(r Record) bool { return r.Topic == topic && !r.Null }) {
			add(CheckProgram, "every value in "+topic+" is null", "", "Unless the program only writes tombstones, check its serializer.")
		}
	}
	return all
}
