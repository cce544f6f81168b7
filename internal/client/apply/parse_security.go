package apply

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

func (r *reader) acl(n *yaml.Node) {
	var principal, resource string
	request := admin.ACLRequest{Host: access.Anywhere}
	actions := map[bool][]*yaml.Node{}
	before := len(r.problems)
	r.fields(n, "an ACL", handlers{
		"principal":       r.text(&principal, "principal"),
		"resource":        r.text(&resource, "resource"),
		"allow":           func(n *yaml.Node) { actions[true] = r.oneOrMore(n) },
		"deny":            func(n *yaml.Node) { actions[false] = r.oneOrMore(n) },
		"host":            r.text(&request.Host, "host"),
		"literal":         r.boolean(&request.Literal, "literal"),
		"group":           r.text(&request.Group, "group"),
		"transactionalId": r.text(&request.TransactionalID, "transactionalId"),
	})
	switch {
	case len(r.problems) > before:
		return
	case principal == "" || resource == "" || len(actions) != 1 || len(actions[true])+len(actions[false]) == 0:
		r.fail(n, "an ACL needs principal, resource, and either allow or deny")
		return
	case !strings.HasPrefix(principal, "User:") && !strings.HasPrefix(principal, "Group:"):
		r.fail(n, "the principal %q must begin with User: or Group:", principal)
		return
	}
	allow := len(actions[true]) > 0
	unused := request
	for _, node := range actions[allow] {
		action, one := strings.ToLower(r.scalar(node, "an operation")), request
		if action == "consume" {
			unused.Group = ""
		} else {
			one.Group = ""
		}
		if action == "produce" {
			unused.TransactionalID = ""
		} else {
			one.TransactionalID = ""
		}
		entries, err := one.Entries(principal, action, resource, allow)
		if err != nil {
			r.fail(node, "%v", err)
			return
		}
		for _, e := range entries {
			r.declare(n, &item{ID: aclID(e), acl: e, byRole: changecheck.ByRole(entries, e)})
		}
	}
	if unused.Group != "" || unused.TransactionalID != "" {
		r.fail(n, "group requires the operation consume, and transactionalId the operation produce")
	}
}

// entityKeys are the keys in a file for the types of quota entities.
var entityKeys = map[string]string{"user": "user", "client-id": "clientId", "ip": "ip"}

func (r *reader) quota(n *yaml.Node) {
	var entity []admin.QuotaEntity
	var limits []*item
	known := handlers{}
	for entityType, key := range entityKeys {
		known[key] = func(n *yaml.Node) {
			entity = append(entity, admin.QuotaEntity{Type: entityType, Name: r.entityName(n, key)})
		}
	}
	for _, kind := range admin.QuotaKinds {
		known[kind.Key] = func(n *yaml.Node) {
			text := r.scalar(n, kind.Key)
			v, err := kind.Parse(text)
			if err != nil {
				r.fail(n, "%s: %v", kind.Key, err)
			} else if leadingZero.MatchString(text) {
				r.fail(n, "%s is %s, which may be meant as octal; remove the leading zero", kind.Key, text)
			}
			limits = append(limits, &item{Kind: kindQuota, Key: kind.Key, value: formatLimit(v)})
		}
	}
	before := len(r.problems)
	r.fields(n, "a quota", known)
	if len(r.problems) > before {
		return
	}
	if len(entity) == 0 || len(limits) == 0 {
		r.fail(n, "a quota needs user, clientId or ip, and a limit such as producer_byte_rate")
		return
	}
	for _, it := range limits {
		it.Name, it.entity = quotaName(entity), entity
		r.declare(n, it)
	}
}

func formatLimit(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }

// entityName returns nil for {default: true}.
func (r *reader) entityName(n *yaml.Node, what string) *string {
	if target(n).Kind != yaml.MappingNode {
		return new(r.scalar(n, what))
	}
	var isDefault bool
	r.fields(n, what, handlers{"default": r.boolean(&isDefault, "default")})
	if !isDefault {
		r.fail(n, "%s must be a name or {default: true}", what)
	}
	return nil
}

var scramMechanisms = changecheck.Mechanisms

func (r *reader) user(p pair) {
	it := &item{Kind: kindUser, Name: p.name, opaque: true, mechanisms: scramMechanisms}
	before := len(r.problems)
	r.fields(p.value, "a user", handlers{
		"password": func(n *yaml.Node) { r.secret(it, n) },
		"mechanisms": func(n *yaml.Node) {
			it.mechanisms = nil
			for _, element := range r.oneOrMore(n) {
				it.mechanisms = append(it.mechanisms, strings.ToUpper(r.scalar(element, "a mechanism")))
			}
			it.mechanisms = slices.Compact(slices.Sorted(slices.Values(it.mechanisms)))
			if err := changecheck.CheckMechanisms(it.mechanisms); err != nil {
				r.fail(n, "%v", err)
			}
		},
	})
	switch {
	case len(r.problems) > before:
	case !it.secret:
		r.fail(p.key, "user %s needs a password: {env: VARIABLE} or {file: PATH}", shownKey(it.Name))
	default:
		if err := changecheck.CheckPassword(it.value); err != nil {
			r.fail(p.key, "%v: %v", it.ID, err)
		}
	}
	r.declare(p.key, it)
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(list, w) })
}
