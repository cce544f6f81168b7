package health

import (
	"encoding/json"
	"fmt"
	"slices"
)

// releasedKinds are the kinds that brokers of 0.3.0 report, and that its command line explains. The list never grows.
var releasedKinds = []*Kind{
	BackupDamaged, BackupOverdue, BrokerDown, BrokerStopping, DiskFull, DiskSlow, DiskStalled, Majority, MetadataQuorum, MetadataStale, MinISR,
	MirrorLateWrites, Offline, RemoteStorage, ReplicationRoute, RestoreUnfinished, RetentionPaused, SingleReplica, UnderMinISR, UnderReplicated,
}

// releasedKind returns nil if 0.3.0 does not know the problem's kind.
func releasedKind(p Problem) *Kind {
	for _, k := range releasedKinds {
		if k.Is(p) {
			return k
		}
	}
	return nil
}

// encodedReport is a Report in a DescribeCluster response.
type encodedReport struct {
	Report
	// NewerProblems are the errors that the command line of 0.3.0 would explain as a replica that is catching up.
	NewerProblems []Problem `json:"newerProblems,omitempty"`
}

// Encode returns a report in the form that clients of all releases read.
func Encode(r Report) ([]byte, error) {
	e := encodedReport{Report: r}
	e.Problems, e.Warnings = []Problem{}, append([]Problem{}, r.Warnings...)
	for _, p := range r.Problems {
		if releasedKind(p) != nil {
			e.Problems = append(e.Problems, p)
		} else {
			e.NewerProblems = append(e.NewerProblems, p)
		}
	}
	// An old client cannot wait for a problem that it does not see, and gives up at once if the cluster is not healthy. A check
	// fails briefly in every restart, so that would end its rolling restart.
	e.Healthy = !slices.ContainsFunc(r.Problems, func(p Problem) bool { return !CheckFailed.Is(p) })
	return json.Marshal(e)
}

// Decode reads the report of a broker of any release.
func Decode(text []byte) (*Report, error) {
	var e encodedReport
	if err := json.Unmarshal(text, &e); err != nil {
		return nil, fmt.Errorf("decoding the health report: %w", err)
	}
	r := &e.Report
	if r.Warnings == nil {
		explainReleased(r)
	}
	r.Problems = append(r.Problems, e.NewerProblems...)
	r.Healthy = r.Healthy && len(r.Problems) == 0
	return r, nil
}

// explainReleased adds what a broker of 0.3.0 or older leaves out.
func explainReleased(r *Report) {
	reported := r.Problems
	r.Problems, r.Warnings = []Problem{}, []Problem{}
	for i, p := range reported {
		if k := releasedKind(p); k != nil {
			reported[i] = explainedAs(p, k.Problem(subjectInMessage(p.Message), p.Message))
		}
	}
	Add(r, reported...)
	ExplainReplication(r)
	for _, b := range r.Brokers {
		Add(r, OfDemotion(b)...)
		for i, p := range b.Blockers {
			if k := releasedKind(p); k != nil {
				b.Blockers[i] = explainedAs(p, AsBlocker(k, p.Message))
			}
		}
	}
	Add(r, CheckUnsupported.Problem(Subject{}, "the state of mirrors, tables and certificates is unknown: the responding broker runs an older release"))
}

func explainedAs(p, explained Problem) Problem {
	p.Severity, p.Subject, p.Cause, p.Action = explained.Severity, explained.Subject, explained.Cause, explained.Action
	return p
}

// subjectInMessage finds the broker in the messages of 0.3.0, which can no longer change.
func subjectInMessage(message string) Subject {
	for _, format := range []string{"broker %d", "the disk of broker %d", "remote storage on broker %d"} {
		var id int32
		if _, err := fmt.Sscanf(message, format, &id); err == nil {
			return OnBroker(id)
		}
	}
	return Subject{}
}
