package verdict

import (
	"fmt"
	"slices"
	"strings"
)

// Most clients commit automatically every 5 seconds.
const minAutoCommit, maxAutoCommit = 4500 * second / 1000, 6 * second

// refusedWrite reports whether the fault failed writes with an error that clients do not retry.
func (f *Fault) refusedWrite() bool {
	return len(f.Carried) > 0 && (f.Kind == "reject" || f.Kind == "deny")
}

func (f *Fault) revokes() bool {
	return slices.Contains([]string{"rebalance", "expire-session", "pause-instance"}, f.Kind)
}

const committedBeforeExit = "The offsets were committed before the output was acknowledged. " +
	"The program then exited on an error, and began after these records when it was restarted."

// explainLoss gives a finding of lost output the cause that the requests show. in is the input record, or nil if it is not known.
func (h *History) explainLoss(f *Finding, in *Record) {
	var killed, carried, exited bool
	if in != nil {
		_, killed = h.lostInKill(in)
		carried = f.Fault != nil && f.Fault.Carried[in.ID]
		exited = f.Fault != nil && f.Fault.Outcome == ExitedAndResumed
	}
	switch weak := h.weakAcks(); {
	case in != nil && f.Fault == nil:
		f.Cause, f.Fix = "The program left records out before any fault.", "If it filters or routes its input, use --compare records."
		if h.Expect.Compare != "" {
			f.Fix = "If that depends on time or chance, judge the output with --check."
		}
	case f.Fault == nil:
		f.Cause = "The output is missing, and the requests do not show when it was lost."
	case h.Habits.OffsetsInTransaction && !h.Habits.PlainCommit && (carried || f.Fault.Refuses) && !killed:
		h.explainLossInTransaction(f, in)
	case exited && h.committedAt(in) < f.Fault.CarriedAt: // no handling of the error could have saved the record
		f.Cause, f.Fix = committedBeforeExit, h.earlyCommitFix()
	case f.Fault.refusedWrite() && (carried || !killed):
		f.Cause = "A write failed with " + f.Fault.Error + ", which clients do not retry. The program committed its input, and never wrote the output."
		f.Fix = h.failedWriteFix()
	case killed || (carried && strings.HasPrefix(f.Fault.Kind, "terminate")):
		f.Cause = "The offsets were committed before the output was acknowledged, so the restarted program began after these records."
		if h.Habits.ShareGroup {
			f.Cause = "The records were accepted before their output was acknowledged, so they were not delivered again after the restart."
		}
		f.Fix = h.earlyCommitFix()
	case carried && f.Fault.Error != "":
		f.Cause = "Its write failed with " + f.Fault.Error + " and never succeeded, yet the program committed its input."
		f.Fix = h.failedWriteFix()
	case weak != nil && !f.Fault.revokes():
		f.Cause, f.Fix = "The producer does not wait for all replicas, so a failover loses its last writes.", h.library(weak.ID).fix(acksAll)
	case f.Fault.revokes():
		f.Cause = "The program lost its partitions, and committed past records whose output it never wrote."
		f.Fix = "Check what happens to buffered records, and to their offsets, when partitions are revoked or lost."
	case exited:
		f.Cause, f.Fix = committedBeforeExit, h.earlyCommitFix()
	default:
		f.Cause = "The program committed its input, and the output is not in the topic. The requests do not show why."
	}
}

// explainLossInTransaction tells a transaction that was committed despite a failed write from one whose input was not
// read again after its abort.
func (h *History) explainLossInTransaction(f *Finding, in *Record) {
	until := f.At
	if in != nil {
		until = h.committedAt(in)
	}
	between := func(at Time) bool { return f.Fault.At <= at && at <= until }
	aborted := slices.ContainsFunc(h.Aborts, between) ||
		slices.ContainsFunc(h.Inits, func(i Init) bool { return between(i.At) })
	failedWrite := f.Fault.Error != "" && len(f.Fault.Carried) > 0
	if aborted || !failedWrite {
		f.Cause = "The program went on after a failed transaction without reading its input again."
		f.Fix = "After an abort, seek back to the committed offsets, or exit."
		return
	}
	f.Cause = "A write failed with " + f.Fault.Error + ", and no abort followed. " +
		"The program committed the transaction with the input offsets, but without this output."
	f.Fix = h.library("").abortFix()
	if h.streams() {
		f.Fix = h.failedWriteFix()
	}
}

// explainUnprocessed blames the fault from which the program did not recover. The first waiting record may be older than that.
func (h *History) explainUnprocessed(f *Finding) {
	f.Cause = "The program ended or stopped consuming before it reached these records, or did not commit their output."
	f.Fix = "See its output for an error that ended a consumer, and look for partitions that stay paused. If it is only slow, raise --patience."
	if i := slices.IndexFunc(h.Faults, func(o Fault) bool { return o.Outcome == NoProgress }); i >= 0 && !h.Starved {
		f.Fault, f.At, f.since = &h.Faults[i], h.Faults[i].At, 0
	}
}

// explainCommitBeforeKill adds what the requests show of an input record that a check command names. They do not show whether
// its result is missing, or whether the commit was automatic.
func (h *History) explainCommitBeforeKill(f *Finding, in *Record) {
	killedAt, killed := h.lostInKill(in)
	committed := slices.ContainsFunc(h.Advances[in.Partition], func(a Advance) bool { return a.Offset > in.Offset })
	if !killed || !committed {
		return
	}
	f.Cause += fmt.Sprintf(" Its offset was committed at %v, and the program was killed at %v, so the restarted program began after it.", h.committedAt(in), killedAt)
	b := h.Habits
	if h.Expect.To != "" || b.ShareGroup || b.OffsetsInTransaction || h.streams() {
		f.Fix = "If its result is missing: " + h.earlyCommitFix()
		return
	}
	lib := h.library("")
	f.Fix = fmt.Sprintf("If its result is missing, commit an offset only after the result is stored. The commits came up to %v apart. "+
		"If they are automatic, they must cover only finished records (%s: %s).", b.CommitInterval, lib.name, lib.settings[manualCommit])
}

func (h *History) failedWriteFix() string {
	switch {
	case h.streams():
		return "Check that the production exception handler does not return CONTINUE for this error."
	case h.Habits.ShareGroup:
		return h.library("").fix(checkWrites) + " In a share group, release the input record instead of accepting it."
	}
	return h.library("").fix(checkWrites)
}

// earlyCommitFix names no setting unless the requests suggest it: they do not say whether a commit is automatic.
func (h *History) earlyCommitFix() string {
	switch interval := h.Habits.CommitInterval; {
	case h.Habits.ShareGroup:
		return "Accept a record only after its output is acknowledged. With implicit acknowledgement, the next poll or commit accepts it."
	case h.streams():
		return "Kafka Streams commits after the writes of its topology. Look for records that a processor keeps in memory or hands to another thread."
	case h.Habits.OffsetsInTransaction && h.Habits.PlainCommit:
		return h.plainCommitFix()
	case h.Habits.OffsetsInTransaction:
		return "Send a transaction only the offsets of records whose output it contains."
	case minAutoCommit <= interval && interval <= maxAutoCommit:
		return h.library("").fix(commitLast) + " " + h.library("").fix(manualCommit)
	}
	return h.library("").fix(commitLast)
}

func (h *History) plainCommitFix() string {
	if h.Habits.OffsetsInTransaction {
		return "The transactions already have offsets. Remove the other commits, which may be the consumer's automatic ones."
	}
	return h.library("").fix(offsetsInTransaction)
}

const shareDuplicatesFix = "A share group delivers at least once, and its acknowledgements cannot join a transaction. " +
	"Make the output safe to repeat."

// reprocessingFix is the advice for repeated output of which a copy is outside any transaction.
func (h *History) reprocessingFix(lib *library) string {
	switch {
	case h.Habits.ShareGroup:
		return shareDuplicatesFix
	case len(h.Inits) > 0:
		return lib.fix(sameProducer)
	case h.streams():
		return "For exactly-once, set processing.guarantee=exactly_once_v2."
	case !slices.ContainsFunc(h.Clients, func(c Client) bool { return c.Consumes }):
		return "The program reads no topic, so a transaction cannot cover its source. Give each record an id by which readers drop copies."
	}
	return lib.fix(transactions)
}

func (h *History) explainCommittedTwice(f *Finding) {
	switch {
	case h.Habits.ShareGroup:
		f.Cause, f.Fix = "Both transactions were committed: the input was delivered again.", shareDuplicatesFix
	case f.Fault != nil && strings.HasSuffix(f.Fault.Name, ":EndTxn") && f.Fault.Outcome == Continued && !strings.HasPrefix(f.Fault.Kind, "kill"):
		f.Cause = "Both transactions were committed: the program repeated its work after a commit whose response was late, lost or an error."
		f.Fix = "A commit that timed out may have succeeded. Retry the commit itself, or exit and resume at the committed offsets."
	case !h.Habits.OffsetsInTransaction:
		f.Cause, f.Fix = "Both transactions were committed, and neither had the input offsets.", h.library("").fix(offsetsInTransaction)
	case h.Habits.NoGeneration && h.Instances > 1:
		f.Cause = "Both transactions were committed. Their offsets have no generation, so an instance that has lost its partitions can commit."
		f.Fix = "Pass the consumer's current group metadata with the offsets."
	default:
		f.Cause = "Both transactions were committed, although the program sends offsets to its transactions. The requests do not show why."
		f.Fix = "Check that each transaction has the offset after the last record of each partition, and that a rebalance discards buffered records."
	}
}

func (h *History) stormFix(client string) string {
	if h.Habits.BrokerSession {
		return "Keep one consumer, and poll often enough. In this group protocol the brokers set the session timeout."
	}
	return h.library(client).fix(pollInterval)
}

// stableIDFix is empty unless the program has used more transactional ids than its first processes did.
func (h *History) stableIDFix(client string) string {
	first := map[string]bool{}
	for _, in := range h.Inits {
		if h.processAt(in.At) < max(1, h.Instances) {
			first[in.ID] = true
		}
		if !first[in.ID] {
			return " " + h.library(client).fix(stableID)
		}
	}
	return ""
}
