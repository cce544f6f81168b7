package health

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

const (
	// FillingPercent is the usage of a volume from which there is a warning.
	FillingPercent = 90
	// inodesFillingPercent is the same for inodes. A broker can reject writes from 90% on.
	inodesFillingPercent = 80
	// LongTransactionAge is the age from which an open transaction is reported.
	LongTransactionAge = time.Minute
	// nearRetention is the share of a retention limit from which unfinished records are reported.
	nearRetention = 0.8
)

// OfDemotion returns the warning for a broker that is up and demoted, if it is.
func OfDemotion(b Broker) []Problem {
	if b.Demoted == "" || !b.Up {
		return nil
	}
	p := BrokerDemoted.Problem(OnBroker(b.Broker), fmt.Sprintf("broker %d is demoted, and leads only what no other can", b.Broker))
	if b.Demoted != "operator" {
		p.Cause = "its disk is or recently was slow or stalled"
	}
	return []Problem{p}
}

// OfFullWAL returns the problem of a broker whose WAL directory is on a full volume of its own.
func OfFullWAL(broker int32, dir string) Problem {
	return WALFull.Problem(OnBroker(broker), fmt.Sprintf("the WAL volume of broker %d is nearly full (%s)", broker, dir))
}

// UsedPercent returns how full a volume is.
func UsedPercent(total, free int64) float64 {
	return 100 * float64(total-free) / float64(max(total, 1))
}

// OfUsage returns the warning of the kind DiskFilling or WALFilling, if a volume's usage calls for it.
func OfUsage(k *Kind, broker int32, total, free int64) []Problem {
	percent := UsedPercent(total, free)
	if percent < FillingPercent {
		return nil
	}
	volume := "disk"
	if k == WALFilling {
		volume = "WAL volume"
	}
	message := fmt.Sprintf("the %s of broker %d is %.0f%% full", volume, broker, percent)
	return []Problem{k.Because(OnBroker(broker), message, human.Bytes(free)+" are free, and "+k.Cause)}
}

// Inodes describes the inodes of the volume that has a broker's directory Dir.
type Inodes struct {
	Dir string
	// Total is 0 if there is no limit. Pending is how many of the free ones the broker needs for files that it has yet to create.
	Total, Free, Pending int64
	// Full is set if the broker rejects writes because of them.
	Full bool
}

// OfInodes returns the problem of the kind InodesFull or InodesFilling, if a volume has one.
func OfInodes(broker int32, v Inodes) []Problem {
	percent := min(UsedPercent(v.Total, v.Free-v.Pending), 100)
	kind := InodesFilling
	message := fmt.Sprintf("%.0f%% of the inodes of a volume of broker %d are used or needed (%s)", percent, broker, v.Dir)
	switch {
	case v.Full:
		kind, message = InodesFull, NoInodesMessage(broker, v.Dir)
	case v.Total == 0 || percent < inodesFillingPercent:
		return nil
	}
	cause := fmt.Sprintf("%d of %d inodes are free, the broker needs %d of them, and %s", v.Free, v.Total, v.Pending, kind.Cause)
	return []Problem{kind.Because(OnBroker(broker), message, cause)}
}

// NoInodesMessage is the message of the kind InodesFull.
func NoInodesMessage(broker int32, dir string) string {
	return fmt.Sprintf("a volume of broker %d is nearly out of inodes (%s)", broker, dir)
}

// OfCompactions returns the warning for a broker's stuck compactions, unless they are nil.
func OfCompactions(broker int32, stuck *adminapi.StuckCompactions) []Problem {
	if stuck == nil {
		return nil
	}
	message := fmt.Sprintf("compaction of %s is stuck on broker %d, such as %s",
		human.Count(stuck.Partitions, "partition"), broker, human.Printable(stuck.Example))
	cause := stuck.Error
	if cause == "" {
		cause = "it needs at least " + human.Bytes(stuck.NeededBytes) + " more free disk space to rewrite one segment"
	}
	p := CompactionStuck.Because(OnBroker(broker), message, cause)
	p.Since = time.UnixMilli(stuck.Since).UTC()
	return []Problem{p}
}

// OfQueue returns the warnings for a share group in the partitions of a topic that a broker leads.
func OfQueue(broker int32, t adminapi.QueueTotals) (found []Problem) {
	s := Subject{Broker: &broker, Group: t.Group, Topic: t.Topic}
	name := "share group " + human.Printable(t.Group)
	where := fmt.Sprintf(" (topic %s on broker %d)", t.Topic, broker)
	if t.LetterReason != "" {
		message := fmt.Sprintf("%s of %s cannot be written", human.Count(int(t.Letters), "dead letter"), name)
		p := WaitingLetters.Because(s, message+where, t.LetterReason)
		p.Since = t.LetterSince.UTC()
		found = append(found, p)
	}
	if t.KeyLimit != "" {
		found = append(found, QueueKeyLimit.Because(s, name+" is at its limit of waiting records"+where, t.KeyLimit))
	}
	if t.Blocked != "" && t.Blocked != t.KeyLimit {
		found = append(found, QueueBlocked.Because(s, "records of "+name+" are held up"+where, t.Blocked))
	}
	if t.Expiring > 0 {
		message := fmt.Sprintf("locks of %s keep expiring, %d so far", name, t.Expiring)
		found = append(found, QueueLocksExpiring.Problem(s, message+where))
	}
	if t.GivenUp > 0 {
		message := name + " has given up " + human.Count(int(t.GivenUp), "record") + " without a dead letter"
		found = append(found, QueueRecordsGivenUp.Problem(s, message+where))
	}
	if t.Skipped > 0 {
		message := name + " has skipped " + human.Count(int(t.Skipped), "record") + " from before its first receive"
		found = append(found, QueueRecordsSkipped.Problem(s, message+where))
	}
	if lacksHold(t.Hold) {
		message := "the retention hold of " + name + " does not apply as it is set"
		found = append(found, QueueHoldIgnored.Because(s, message+where, t.Hold.Limit()))
	}
	if t.CopiesDenied {
		found = append(found, QueueCopiesDenied.Problem(s, "dead letters of "+name+" get no copies of records"+where))
	}
	if t.RetentionUsed >= nearRetention {
		cause := fmt.Sprintf("the first of them is at %.0f%% of its retention limit", 100*t.RetentionUsed)
		found = append(found, QueueNearRetention.Because(s, "retention is about to remove unfinished records of "+name+where, cause))
	}
	if t.Removed > 0 {
		found = append(found, QueueRecordsRemoved.Problem(s, name+" has lost "+human.Count(int(t.Removed), "unfinished record")+where))
	}
	return found
}

// OfOmittedCopies returns the warning for a share group whose dead letters are in a full namespace, outside of which
// the topic lies.
func OfOmittedCopies(group, topic, prefix string) Problem {
	message := fmt.Sprintf("dead letters of share group %s get no copies of records of topic %s while namespace '%s' "+
		"is full", human.Printable(group), topic, prefix)
	return QueueCopiesOmitted.Problem(Subject{Group: group, Topic: topic, Namespace: prefix}, message)
}

// lacksHold reports whether a hold, which may be nil, is ignored or lacks permission. A maximum that only lowers it is
// no problem, since a group has one hold for all of its topics.
func lacksHold(h *adminapi.QueueHold) bool {
	if h == nil || h.Effective == h.Bytes {
		return false
	}
	return h.Effective == 0 || !h.Capped
}

// OfLongTransaction returns the warning for a transaction that has been open for LongTransactionAge or longer.
func OfLongTransaction(id string, started time.Time, age time.Duration) Problem {
	message := "transaction " + human.Printable(id) + " has been open for " + human.Seconds(age.Seconds())
	p := LongTransaction.Problem(Subject{Transaction: id}, message)
	p.Since = started.UTC()
	return p
}

// FaultKey returns the key in adminapi.ActivityReport.Faults that has the beginning of a problem.
func FaultKey(kind string, s Subject) string {
	switch kind {
	case WALFull.Name, InodesFull.Name: // peers know only that a broker rejects writes
		kind = DiskFull.Name
	case UnderMinISR.Name:
		kind = UnderReplicated.Name
	}
	if s.Broker == nil {
		return kind
	}
	return fmt.Sprint(kind, " ", *s.Broker)
}
