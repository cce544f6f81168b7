package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

// resourceWords name kinds of resources on the command line.
var resourceWords = map[string]access.Resource{
	"topic": access.Topic, "group": access.Group, "cluster": access.Cluster, "transactional-id": access.TransactionalID,
	"delegation-token": access.DelegationToken, "user": access.User,
}

// principalOf is the principal that a user's name means. One with a type, such as Group:eng, stays.
func principalOf(user string) string {
	if kind, _, ok := strings.Cut(user, ":"); ok && slices.Contains([]string{"User", "Group"}, kind) {
		return user
	}
	return "User:" + user
}

// pattern is what an access entry is about.
type pattern struct {
	kind access.Resource
	how  access.Pattern
	name string
}

// parsePattern reads orders, topic:orders, group:app, logs-* for all that begin so, * for all, or cluster. With literal a star
// is a letter.
func parsePattern(text string, literal bool) (pattern, error) {
	if text == "cluster" {
		return pattern{access.Cluster, access.Literal, access.ClusterName}, nil
	}
	p := pattern{access.Topic, access.Literal, text}
	if word, name, ok := strings.Cut(text, ":"); ok {
		kind, known := resourceWords[word]
		if !known {
			return p, fmt.Errorf("%s: unknown resource type %q; use a topic name, topic:NAME, group:NAME, transactional-id:NAME, user:NAME or cluster", printable(text), word)
		}
		p.kind, p.name = kind, name
	}
	if p.name == "" {
		return p, fmt.Errorf("%s: the name is missing", printable(text))
	}
	if begin, ok := strings.CutSuffix(p.name, "*"); ok && begin != "" && !literal {
		p.how, p.name = access.Prefixed, begin
	}
	return p, nil
}

// String is the pattern as parsePattern reads it.
func (p pattern) String() string {
	if p.kind == access.Cluster {
		return "cluster"
	}
	for word, kind := range resourceWords {
		if kind == p.kind {
			name := p.name
			if p.how == access.Prefixed {
				name += "*"
			}
			return word + ":" + name
		}
	}
	return fmt.Sprintf("%v:%s", p.kind, p.name)
}

// words name the pattern in a sentence.
func (p pattern) words() string {
	kind := strings.ReplaceAll(strings.ToLower(p.kind.String()), "_", " ")
	switch {
	case p.kind == access.Cluster:
		return "the cluster"
	case p.how == access.Prefixed:
		return kind + "s with prefix " + printable(p.name)
	case p.name == access.Anything:
		return "all " + kind + "s"
	}
	return kind + " " + printable(p.name)
}

func patternOf(e *access.Entry) pattern { return pattern{e.Resource, e.Pattern, e.Name} }

// operations are all that entries can be about.
var operations = []access.Operation{
	access.All, access.Read, access.Write, access.Create, access.Delete, access.Alter, access.Describe, access.ClusterAction, access.DescribeConfigs,
	access.AlterConfigs, access.IdempotentWrite, access.CreateTokens, access.DescribeTokens, access.TwoPhaseCommit,
}

// wordOf is an operation on the command line.
func wordOf(o access.Operation) string {
	return strings.ReplaceAll(strings.ToLower(o.String()), "_", "-")
}

// aclRequest is what the arguments and flags of a command ask for.
type aclRequest struct {
	group, transactionalID, host string
	create, literal              bool
}

// entries returns those that somebody needs to do something: an operation, or all that producing and consuming take. To deny
// these, it is enough to deny reading and writing.
func (o *aclRequest) entries(user, action, on string, allow bool) ([]access.Entry, error) {
	p, err := parsePattern(on, o.literal)
	if err != nil {
		return nil, err
	}
	one := access.Entry{Principal: principalOf(user), Host: o.host, Allow: allow}
	var all []access.Entry
	add := func(p pattern, operations ...access.Operation) {
		for _, op := range operations {
			e := one
			e.Resource, e.Pattern, e.Name, e.Operation = p.kind, p.how, p.name, op
			all = append(all, e)
		}
	}
	also := func(kind access.Resource, name string, operations ...access.Operation) error {
		if name == "" {
			return nil
		}
		p, err := parsePattern(map[access.Resource]string{access.Group: "group:", access.TransactionalID: "transactional-id:"}[kind]+name, o.literal)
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
		err = also(access.Group, o.group, access.Read)
	case "produce":
		add(p, append([]access.Operation{access.Write}, seeing...)...)
		if o.create {
			add(p, access.Create)
		}
		err = also(access.TransactionalID, o.transactionalID, append([]access.Operation{access.Write}, seeing...)...)
	default:
		i := slices.IndexFunc(operations, func(op access.Operation) bool { return wordOf(op) == word })
		if i < 0 {
			return nil, fmt.Errorf("unknown operation %q; use produce, consume, or one of %s", action, strings.Join(operationWords(), ", "))
		}
		add(p, operations[i])
	}
	if err != nil {
		return nil, err
	}
	if (word(action) != "consume" && o.group != "") || (word(action) != "produce" && (o.transactionalID != "" || o.create)) {
		return nil, fmt.Errorf("--group requires consume; --transactional-id and --create require produce")
	}
	return all, checkEntries(all)
}

func word(action string) string { return strings.ToLower(action) }

func operationWords() []string {
	var words []string
	for _, op := range operations {
		words = append(words, wordOf(op))
	}
	return words
}

// checkEntries refuses what could never hold.
func checkEntries(all []access.Entry) error {
	for i := range all {
		if err := all[i].Check(); err != nil {
			return err
		}
	}
	return nil
}

// shownEntry is an access entry in JSON, in Kafka's words.
type shownEntry struct {
	Principal  string `json:"principal"`
	Host       string `json:"host"`
	Permission string `json:"permission"`
	Operation  string `json:"operation"`
	Resource   string `json:"resource"`
	Pattern    string `json:"pattern"`
	Name       string `json:"name"`
	// argument is the resource pattern in command-line form.
	argument string `json:"-"`
}

func shown(e *access.Entry) shownEntry {
	return shownEntry{e.Principal, e.Host, permission(e), e.Operation.String(), e.Resource.String(), e.Pattern.String(), e.Name, patternOf(e).String()}
}

func shownEntries(all []access.Entry) []shownEntry {
	list := []shownEntry{}
	for i := range all {
		list = append(list, shown(&all[i]))
	}
	return list
}

func permission(e *access.Entry) string {
	if e.Allow {
		return "ALLOW"
	}
	return "DENY"
}

// sentence says what an entry does.
func sentence(e *access.Entry) string {
	may, from := "may", ""
	if !e.Allow {
		may = "may not"
	}
	if e.Host != access.Anywhere {
		from = " from " + e.Host
	}
	return fmt.Sprintf("%s %s %v %s%s", who(e.Principal), may, e.Operation, patternOf(e).words(), from)
}

// who names a principal in a sentence.
func who(principal string) string {
	if principal == access.Everybody {
		return "everybody"
	}
	return printable(strings.TrimPrefix(principal, "User:"))
}

func permissionType(allow bool) kmsg.ACLPermissionType {
	if allow {
		return kmsg.ACLPermissionTypeAllow
	}
	return kmsg.ACLPermissionTypeDeny
}
