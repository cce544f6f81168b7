package health

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// Severity is what a problem means for the cluster.
type Severity string

// The severities.
const (
	// Error endangers records or availability. The cluster is not healthy, so a rolling restart waits.
	Error Severity = "error"
	// Warning needs an operator, but is no reason to delay a restart.
	Warning Severity = "warning"
	// Blocker is downtime that stopping a broker would cause.
	Blocker Severity = "blocker"
)

// Kind defines a kind of problem.
type Kind struct {
	// Name is stable, for programs.
	Name     string
	Severity Severity
	// Meaning is the manual's description.
	Meaning string
	// Cause is the explanation of a problem whose feature knows no more specific one.
	Cause string
	// Action ends the problem. It may have the placeholders {broker}, {topic}, {group}, {mirror},
	// {transaction} and {namespace}.
	Action string
	// OnRequest marks a kind that only a health request finds, since it takes responses of several brokers. The metric lacks it.
	OnRequest bool
}

// kinds is complete and immutable once the package is initialized.
var kinds []*Kind

func define(k Kind) *Kind {
	kinds = append(kinds, &k)
	return &k
}

// Kinds returns all kinds, sorted by name.
func Kinds() []*Kind {
	return slices.SortedFunc(slices.Values(kinds), func(a, b *Kind) int { return strings.Compare(a.Name, b.Name) })
}

// Subject is what a problem concerns. The zero value is the cluster.
type Subject struct {
	Broker      *int32 `json:"broker,omitempty"`
	Topic       string `json:"topic,omitempty"`
	Group       string `json:"group,omitempty"`
	Mirror      string `json:"mirror,omitempty"`
	Transaction string `json:"transaction,omitempty"`
	// Namespace is a namespace's prefix.
	Namespace string `json:"namespace,omitempty"`
}

// OnBroker returns a broker as a subject.
func OnBroker(id int32) Subject { return Subject{Broker: &id} }

// Problem is something that is wrong, or would be if a broker stopped.
type Problem struct {
	// Kind is a stable name for programs.
	Kind    string `json:"kind"`
	Message string `json:"message"`
	// Partitions is how many are affected, Examples a few of them.
	Partitions int      `json:"partitions,omitempty"`
	Examples   []string `json:"examples,omitempty"`
	// Unavoidable says that waiting does not help: all replicas are in sync, and there are too few of them.
	Unavoidable bool     `json:"unavoidable,omitempty"`
	Severity    Severity `json:"severity,omitempty"`
	Subject     Subject  `json:"subject,omitzero"`
	// Since is when it began, or zero if the feature does not know.
	Since time.Time `json:"since,omitzero"`
	// Cause and Action are empty if neither the broker nor the client knows the kind.
	Cause  string `json:"why,omitempty"`
	Action string `json:"action,omitempty"`
	// Holders keep some of the space that is lacking. Only NameHolders puts them into the texts, because it depends on
	// the client which names it may see.
	Holders adminapi.Holders `json:"holders,omitempty"`
}

// Problem returns a problem of this kind with the usual cause.
func (k *Kind) Problem(s Subject, message string) Problem { return k.Because(s, message, k.Cause) }

// Because returns a problem of this kind with a specific cause. Both texts may quote users and other systems.
func (k *Kind) Because(s Subject, message, cause string) Problem {
	return Problem{
		Kind: k.Name, Severity: k.Severity, Subject: s,
		Message: human.OneLine(message), Cause: human.OneLine(cause), Action: k.ActionFor(s),
	}
}

// Is reports whether a problem has this kind.
func (k *Kind) Is(p Problem) bool { return p.Kind == k.Name }

// ActionFor returns the action with the subject's names as shell arguments. A name that it lacks becomes a word in capitals.
func (k *Kind) ActionFor(s Subject) string {
	broker := ""
	if s.Broker != nil {
		broker = strconv.Itoa(int(*s.Broker))
	}
	argument := func(name, otherwise string) string {
		if name == "" {
			return otherwise
		}
		return human.ShellArgument(name, otherwise)
	}
	return strings.NewReplacer(
		"{broker}", argument(broker, "ID"), "{topic}", argument(s.Topic, "TOPIC"), "{group}", argument(s.Group, "GROUP"),
		"{mirror}", argument(s.Mirror, "MIRROR"), "{transaction}", argument(s.Transaction, "ID"),
		"{namespace}", argument(s.Namespace, "PREFIX"),
	).Replace(k.Action)
}

// IsAbout reports whether a problem's subject names a broker.
func IsAbout(p Problem, broker int32) bool {
	return p.Subject.Broker != nil && *p.Subject.Broker == broker
}
