package admin

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/node/access"
)

// resourceTypes maps the prefixes of resource arguments to resource types.
var resourceTypes = map[string]access.Resource{
	"topic": access.Topic, "group": access.Group, "cluster": access.Cluster, "transactional-id": access.TransactionalID,
	"delegation-token": access.DelegationToken, "user": access.User,
}

// principalOf returns the principal for a user name. A name with a type, such as Group:eng, is unchanged.
func principalOf(user string) string {
	if kind, _, ok := strings.Cut(user, ":"); ok && slices.Contains([]string{"User", "Group"}, kind) {
		return user
	}
	return "User:" + user
}

// storedPrincipals returns the principals that a user name selects among existing ACLs. Imports and Kafka's tools can
// store a principal of any type, such as group:eng, which is selected as it is listed.
func storedPrincipals(user string) []string {
	principal := principalOf(user)
	if principal != user && strings.Contains(user, ":") {
		return []string{principal, user}
	}
	return []string{principal}
}

// pattern is the resource pattern of an ACL.
type pattern struct {
	kind  access.Resource
	match access.Pattern
	name  string
}

// parsePattern parses orders, topic:orders, group:app, the prefix pattern logs-*, the wildcard *, or cluster. With literal, a
// trailing * is part of the name.
func parsePattern(text string, literal bool) (pattern, error) {
	if text == "cluster" {
		return pattern{access.Cluster, access.Literal, access.ClusterName}, nil
	}
	if name, ok := strings.CutPrefix(text, "context:"); ok {
		return contextPattern(name, literal)
	}
	p := pattern{access.Topic, access.Literal, text}
	if word, name, ok := strings.Cut(text, ":"); ok && !access.IsSubject(p.kind, text) {
		kind, known := resourceTypes[word]
		if !known {
			return p, fmt.Errorf("%s: unknown resource type %q; use a topic name, topic:NAME, group:NAME, transactional-id:NAME, user:NAME, "+
				"subject:NAME, context:NAME or cluster", human.Printable(text), word)
		}
		p.kind, p.name = kind, name
	}
	if p.name == "" || text == access.SubjectPrefix {
		return p, fmt.Errorf("%s: the name is missing", human.Printable(text))
	}
	if begin, ok := strings.CutSuffix(p.name, "*"); ok && begin != "" && !literal {
		p.match, p.name = access.Prefixed, begin
	}
	return p, nil
}

// contextPattern matches a context of the Schema Registry and its subjects, whose names begin with ":.NAME:".
func contextPattern(name string, literal bool) (pattern, error) {
	name = strings.TrimPrefix(name, ".")
	if name == "" || strings.Contains(name, ":") {
		return pattern{}, errors.New("write a context as in context:.team; for the default context, use subject:NAME or subject:PREFIX*")
	}
	name += ":"
	if !literal {
		name = strings.TrimSuffix(name, "*:")
	}
	return pattern{access.Topic, access.Prefixed, access.SubjectPrefix + ":." + name}, nil
}

// String is the pattern as parsePattern reads it.
func (p pattern) String() string {
	if p.kind == access.Cluster {
		return "cluster"
	}
	for word, kind := range resourceTypes {
		if kind == p.kind {
			name := p.name
			if p.match == access.Prefixed {
				name += "*"
			}
			if access.IsSubject(kind, p.name) {
				return name
			}
			return word + ":" + name
		}
	}
	return fmt.Sprintf("%v:%s", p.kind, p.name)
}

// describe returns the pattern in prose.
func (p pattern) describe() string {
	kind := strings.ReplaceAll(strings.ToLower(p.kind.String()), "_", " ")
	if access.IsSubject(p.kind, p.name) {
		kind, p.name = "subject", strings.TrimPrefix(p.name, access.SubjectPrefix)
	}
	switch {
	case p.name == "":
		return "all subjects"
	case p.kind == access.Cluster:
		return "the cluster"
	case p.match == access.Prefixed:
		return kind + "s with prefix " + human.Printable(p.name)
	case p.name == access.Anything:
		return "all " + kind + "s"
	}
	return kind + " " + human.Printable(p.name)
}

func patternOf(e *access.Entry) pattern { return pattern{e.Resource, e.Pattern, e.Name} }

// operations are the ACL operations.
var operations = []access.Operation{
	access.All, access.Read, access.Write, access.Create, access.Delete, access.Alter, access.Describe, access.ClusterAction, access.DescribeConfigs,
	access.AlterConfigs, access.IdempotentWrite, access.CreateTokens, access.DescribeTokens, access.TwoPhaseCommit,
}

// operationName returns the command-line form of an operation.
func operationName(o access.Operation) string {
	return strings.ReplaceAll(strings.ToLower(o.String()), "_", "-")
}

// ACLRequest holds the options that expand an action such as produce or consume into ACLs.
type ACLRequest struct {
	Group, TransactionalID, Host string
	Create, Literal              bool
}

// Entries returns the ACLs for an action: a single operation, or all that produce or consume require. Denying those only needs
// READ or WRITE.
func (o *ACLRequest) Entries(user, action, on string, allow bool) ([]access.Entry, error) {
	p, err := parsePattern(on, o.Literal)
	if err != nil {
		return nil, err
	}
	one := access.Entry{Principal: principalOf(user), Host: o.Host, Allow: allow}
	var all []access.Entry
	add := func(p pattern, operations ...access.Operation) {
		for _, op := range operations {
			e := one
			e.Resource, e.Pattern, e.Name, e.Operation = p.kind, p.match, p.name, op
			all = append(all, e)
		}
	}
	also := func(kind access.Resource, name string, operations ...access.Operation) error {
		if name == "" {
			return nil
		}
		p, err := parsePattern(map[access.Resource]string{access.Group: "group:", access.TransactionalID: "transactional-id:"}[kind]+name, o.Literal)
		add(p, operations...)
		return err
	}
	seeing := []access.Operation{access.Describe}
	if !allow {
		seeing = nil
	}
	switch word := strings.ReplaceAll(strings.ToLower(action), "_", "-"); word {
	case "consume":
		add(p, append([]access.Operation{access.Read}, seeing...)...)
		err = also(access.Group, o.Group, access.Read)
	case "produce":
		add(p, append([]access.Operation{access.Write}, seeing...)...)
		if o.Create {
			add(p, access.Create)
		}
		err = also(access.TransactionalID, o.TransactionalID, append([]access.Operation{access.Write}, seeing...)...)
	default:
		i := slices.IndexFunc(operations, func(op access.Operation) bool { return operationName(op) == word })
		if i < 0 {
			return nil, fmt.Errorf("unknown operation %q; use produce, consume, or one of %s", action, strings.Join(OperationNames(), ", "))
		}
		add(p, operations[i])
	}
	if err != nil {
		return nil, err
	}
	if (lower(action) != "consume" && o.Group != "") || (lower(action) != "produce" && (o.TransactionalID != "" || o.Create)) {
		return nil, fmt.Errorf("--group requires consume; --transactional-id and --create require produce")
	}
	return all, checkEntries(all)
}

func lower(action string) string { return strings.ToLower(action) }

// OperationNames returns the command-line names of all ACL operations.
func OperationNames() []string {
	var words []string
	for _, op := range operations {
		words = append(words, operationName(op))
	}
	return words
}

// checkEntries rejects ACLs that could never match.
func checkEntries(all []access.Entry) error {
	for i := range all {
		if err := all[i].Check(); err != nil {
			return err
		}
	}
	return nil
}

// ACL is an access control entry with Kafka's names for its attributes.
type ACL struct {
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Pattern    string `json:"pattern"`
	Name       string `json:"name"`
	// Argument is the resource pattern in command-line form.
	Argument string `json:"-"`
}

func newACL(e *access.Entry) ACL {
	return ACL{e.Principal, e.Host, permission(e), e.Operation.String(), e.Resource.String(), e.Pattern.String(), e.Name, patternOf(e).String()}
}

// ACLs converts entries to their external form.
func ACLs(all []access.Entry) []ACL {
	list := []ACL{}
	for i := range all {
		list = append(list, newACL(&all[i]))
	}
	return list
}

func permission(e *access.Entry) string {
	if e.Allow {
		return "ALLOW"
	}
	return "DENY"
}

// DescribeACL describes an ACL in one sentence.
func DescribeACL(e *access.Entry) string {
	may, from := "may", ""
	if !e.Allow {
		may = "may not"
	}
	if e.Host != access.Anywhere {
		from = " from " + e.Host
	}
	return fmt.Sprintf("%s %s %v %s%s", principalName(e.Principal), may, e.Operation, patternOf(e).describe(), from)
}

// principalName returns a principal's display name.
func principalName(principal string) string {
	if principal == access.Everybody {
		return "everybody"
	}
	if strings.HasPrefix(principal, "User:"+access.GroupPrefix) { // it must not look like a group
		return human.Printable(principal)
	}
	return human.Printable(strings.TrimPrefix(principal, "User:"))
}

func permissionType(allow bool) kmsg.ACLPermissionType {
	if allow {
		return kmsg.ACLPermissionTypeAllow
	}
	return kmsg.ACLPermissionTypeDeny
}
