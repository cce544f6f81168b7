package health

import (
	"fmt"
	"slices"

	"millrace/internal/base/human"
)

// Report is the state of a cluster as one broker sees it.
type Report struct {
	// Healthy says that there are no problems: all brokers are up, and all voters and replicas are in sync. There may be warnings.
	Healthy    bool  `json:"healthy"`
	Controller int32 `json:"controller"`
	Partitions int   `json:"partitions"`
	Moving     int   `json:"movingPartitions"`
	// Problems have the severity Error.
	Problems []Problem `json:"problems"`
	Warnings []Problem `json:"warnings"`
	Brokers  []Broker  `json:"brokers"`
	// Derived is set if a client has derived the health from metadata, because no broker reports it. Disks are then unchecked.
	Derived bool `json:"derived,omitempty"`
}

// Broker reports whether a broker can be stopped safely, and what prevents it.
type Broker struct {
	Broker   int32     `json:"broker"`
	Up       bool      `json:"up"`
	CanStop  bool      `json:"canStop"`
	Blockers []Problem `json:"blockers"`
	// Demoted is why the broker gives up leadership: "operator", "disk", or "" if it does not.
	Demoted string `json:"demoted,omitempty"`
	// Checked is set if the report includes the problems that only this broker knows.
	Checked bool `json:"checked,omitempty"`
}

// Add adds problems to the list for their severity. It omits repetitions: several leaders may report the same for a topic.
func Add(r *Report, problems ...Problem) {
	seen := map[[3]string]bool{}
	for _, p := range slices.Concat(r.Problems, r.Warnings) {
		seen[identity(p)] = true
	}
	for _, p := range problems {
		key := identity(p)
		switch {
		case seen[key]:
		case p.Severity == Warning:
			r.Warnings = append(r.Warnings, p)
		default:
			r.Problems = append(r.Problems, p)
		}
		seen[key] = true
	}
	r.Healthy = len(r.Problems) == 0
}

// identity is equal for repetitions of a problem. The cause of a paused topic is left out, because each leader quotes
// the error of its own connection. So is that of an undeclared credential, which each broker that has skipped it reports.
func identity(p Problem) [3]string {
	pausedTopic := MirrorPaused.Is(p) && p.Subject.Topic != ""
	if pausedTopic || UndeclaredCredential.Is(p) {
		return [3]string{p.Kind, p.Message}
	}
	return [3]string{p.Kind, p.Message, p.Cause}
}

// maxWarnings limits the warnings of one kind that Shorten keeps.
const maxWarnings = 10

// Shorten replaces all but the first warnings of each kind with their number. Clients can create any number of topics and groups.
func Shorten(warnings []Problem) []Problem {
	total, kept := map[string]int{}, map[string]int{}
	for _, p := range warnings {
		total[p.Kind]++
	}
	short := []Problem{}
	for _, p := range warnings {
		kept[p.Kind]++
		switch n := kept[p.Kind]; {
		case n <= maxWarnings:
			short = append(short, p)
		case n == maxWarnings+1:
			message := fmt.Sprintf("%s of the kind %s", human.Count(total[p.Kind]-maxWarnings, "more warning"), p.Kind)
			short = append(short, Problem{Kind: p.Kind, Severity: p.Severity, Message: message})
		}
	}
	return short
}

// ExplainReplication completes the causes of the problems of partitions and the quorum with the state of the brokers.
// It keeps a cause that is more specific than that of the kind.
func ExplainReplication(r *Report) {
	var down []int32
	for _, b := range r.Brokers {
		if !b.Up {
			down = append(down, b.Broker)
		}
	}
	has := func(k *Kind) bool { return slices.ContainsFunc(r.Problems, k.Is) }
	cause := "a replica is catching up after a restart, a reassignment or a slow disk"
	switch {
	case has(DiskStalled) && !has(BrokerDown):
		cause = "the replicas on a stalled disk cannot be used"
	case has(ReplicaDiverged):
		cause = "replicas from another history do not catch up until they are discarded"
	case len(down) > 0:
		cause = "the replicas on " + human.Brokers(down) + " are unreachable"
	case has(ReplicaRetired):
		cause = "retired replicas do not catch up until their broker is replaced"
	case has(DiskFull), has(WALFull), has(InodesFull):
		cause = "the replicas on a full disk do not catch up"
	case has(Offline):
		cause = "an election is in progress, or the replicas with the newest records are lost"
	}
	for i, p := range r.Problems {
		for _, k := range []*Kind{MetadataQuorum, Offline, UnderMinISR, UnderReplicated} {
			if k.Is(p) && p.Cause == k.Cause {
				r.Problems[i].Cause = cause + "; " + k.Cause
			}
		}
	}
}

// AsBlocker returns a problem of a kind for the case that stopping a broker would cause it.
func AsBlocker(k *Kind, message string) Problem {
	p := k.Problem(Subject{}, message)
	p.Severity = Blocker
	switch k {
	case DiskFull: // it stands for either volume of another broker, so it must not advise deleting records
		p.Cause, p.Action = "other brokers reject writes", "free space on the full brokers as `millrace cluster health` advises"
	case MetadataQuorum:
		p.Action = "wait until the other voters are in sync; a quorum of one or two voters needs more brokers, or accepted downtime"
	}
	return p
}
