package access

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"millrace/internal/base/ordered"
)

// Pattern is an ACL's resource pattern type, numbered like Kafka's PatternType.
type Pattern int8

// The patterns.
const (
	Literal  Pattern = 3 // the exact name; "*" matches all
	Prefixed Pattern = 4 // names with this prefix; "*" is not a wildcard here
)

// String returns Kafka's name for the pattern type.
func (p Pattern) String() string {
	switch p {
	case Literal:
		return "LITERAL"
	case Prefixed:
		return "PREFIXED"
	}
	return fmt.Sprintf("pattern type %d", int8(p))
}

const (
	// Anything is the literal name that matches every resource of a type.
	Anything = "*"
	// Everybody is the wildcard principal.
	Everybody = "User:*"
	// Anywhere is the wildcard host.
	Anywhere = "*"
	// ClusterName is the only valid name of the cluster resource.
	ClusterName = "kafka-cluster"
	// SubjectPrefix begins the name of a TOPIC resource that stands for a subject of the Schema Registry. Kafka's clients know no
	// resource type for subjects, and no topic has a colon in its name.
	SubjectPrefix = "subject:"
)

// IsSubject reports whether a resource or pattern is one of subjects. Patterns of topics, such as Anything, do not match subjects.
func IsSubject(on Resource, name string) bool {
	return on == Topic && strings.HasPrefix(name, SubjectPrefix)
}

// Entry is an ACL: it allows or denies a principal an operation on resources.
type Entry struct {
	Resource  Resource
	Pattern   Pattern
	Name      string
	Principal string
	// Host is an IP address, a CIDR range such as 10.0.0.0/8, or Anywhere.
	Host      string
	Operation Operation
	Allow     bool
}

// String formats the ACL as a sentence.
func (e Entry) String() string {
	verb, host, name := "denies", "", e.Name
	if e.Allow {
		verb = "allows"
	}
	if e.Host != Anywhere {
		host = " from " + e.Host
	}
	if e.Pattern == Prefixed {
		name += "..."
	}
	return fmt.Sprintf("%s %s%s %v on %v %s", verb, e.Principal, host, e.Operation, e.Resource, name)
}

// Compare orders ACLs by resource type, principal, pattern type and name. Prefixes sort in descending order,
// so that all prefixes of a name come after it.
func (e Entry) Compare(f Entry) int {
	switch {
	case e.Resource != f.Resource:
		return cmp.Compare(e.Resource, f.Resource)
	case e.Principal != f.Principal:
		return strings.Compare(e.Principal, f.Principal)
	case e.Pattern != f.Pattern:
		return cmp.Compare(e.Pattern, f.Pattern)
	case e.Name != f.Name && e.Pattern == Prefixed:
		return strings.Compare(f.Name, e.Name)
	case e.Name != f.Name:
		return strings.Compare(e.Name, f.Name)
	case e.Operation != f.Operation:
		return cmp.Compare(e.Operation, f.Operation)
	case e.Allow != f.Allow:
		return cmp.Compare(allowing(e.Allow), allowing(f.Allow))
	}
	return strings.Compare(e.Host, f.Host)
}

func allowing(allow bool) int8 {
	if allow {
		return 1
	}
	return 0
}

// Hash implements ordered.Key.
func (e Entry) Hash() uint64 {
	h := uint64(e.Resource)<<24 | uint64(e.Pattern)<<16 | uint64(e.Operation)<<8 | uint64(allowing(e.Allow))
	for _, s := range [...]string{e.Name, e.Principal, e.Host} {
		h = ordered.Mix(h ^ ordered.String(s).Hash())
	}
	return h
}

// appliesTo reports whether an ACL applies to an operation. Allowing a change or a read implies describing;
// denying it does not deny describing.
func (e *Entry) appliesTo(to Operation) bool {
	switch {
	case e.Operation == to, e.Operation == All:
		return true
	case !e.Allow:
		return false
	case to == Describe:
		return e.Operation == Read || e.Operation == Write || e.Operation == Delete || e.Operation == Alter
	}
	return to == DescribeConfigs && e.Operation == AlterConfigs
}

// network is what a host means: the zero prefix is Anywhere.
func network(host string) (netip.Prefix, error) {
	if host == Anywhere {
		return netip.Prefix{}, nil
	}
	p, err := netip.ParsePrefix(host)
	if err != nil {
		a, err := netip.ParseAddr(host)
		if err != nil || a.Zone() != "" {
			return p, fmt.Errorf("host %q is not an IP address, a CIDR range such as 10.0.0.0/8, or *: it would never match", host)
		}
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
	}
	if a := p.Addr(); a.Is4In6() { // clients are known by the IPv4 address
		if p.Bits() < 96 {
			return p, fmt.Errorf("host %q mixes IPv4 and IPv6 addresses: it would never match", host)
		}
		p = netip.PrefixFrom(a.Unmap(), p.Bits()-96)
	}
	return p.Masked(), nil
}

// Fault is an ACL validation error, with Kafka's message.
type Fault string

func (f Fault) Error() string { return string(f) }

// Check validates a new ACL, using Kafka's messages. It rejects an ACL that could never match.
func (e *Entry) Check() error {
	switch {
	case resourceNames[e.Resource] == "":
		return Fault(fmt.Sprintf("Invalid resourceType %v", e.Resource))
	case e.Pattern != Literal && e.Pattern != Prefixed:
		return Fault(fmt.Sprintf("Invalid patternType %v", e.Pattern))
	case e.Operation < 0 || int(e.Operation) >= len(operationNames) || operationNames[e.Operation] == "":
		return Fault(fmt.Sprintf("Invalid operation %v", e.Operation))
	case e.Name == "":
		return Fault("Invalid empty resource name")
	case e.Resource == Cluster && e.Name != ClusterName:
		return Fault("The only valid name for the CLUSTER resource is " + ClusterName)
	case !strings.Contains(e.Principal, ":"):
		return Fault(fmt.Sprintf("Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", e.Principal))
	}
	_, err := network(e.Host)
	return err
}
