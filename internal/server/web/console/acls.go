package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/aclexplain"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
	"millrace/node/schemas"
)

type aclList struct {
	ACLs []aclRow `json:"acls"`
	List *listing `json:"list"`
	// Filter selects the ACLs of a user, or those that apply to a resource.
	Filter   *form `json:"-"`
	Filtered bool  `json:"-"`
}

type aclRow struct {
	admin.ACL
	Sentence string `json:"-"`
	Delete   string `json:"-"`
}

// noAuthorizer is the page of a tab that needs an authorizer, on a cluster without one.
func noAuthorizer(tab string) (*page, error) {
	return securityPage(tab, "no-authorizer", map[string]bool{"authorizer": false}), nil
}

// fromQuery reads a form that is sent with GET. Fields that are not in the address keep their defaults.
func (q *request) fromQuery(f *form) {
	for _, in := range f.Fields {
		switch {
		case !q.query.Has(in.Name):
		case in.Exact:
			in.Value = q.query.Get(in.Name)
		default:
			in.Value = strings.TrimSpace(q.query.Get(in.Name))
		}
	}
}

// findACLs lists the ACLs of a user that apply to a resource. Either may be empty.
func findACLs(q *request, k admin.Client, user, resource string) ([]access.Entry, error) {
	var users []string
	if user != "" {
		users = []string{user}
	}
	filters, err := admin.ACLFilters(users, resource)
	if err != nil {
		return nil, &problem{Status: http.StatusUnprocessableEntity, Message: err.Error()}
	}
	return k.ListACLs(q.ctx, filters...)
}

func listACLs(q *request, k admin.Client) (*page, error) {
	if err := q.requireOnCluster(access.Describe); err != nil {
		return deniedTab("ACLs", err)
	}
	f := &form{Fields: []*field{
		{Name: "user", Label: "User", Exact: true, Placeholder: "Any"},
		{Name: "resource", Label: "Applies to", Exact: true, Placeholder: "orders, group:app, cluster"},
		{Name: "q", Label: "Contains", Type: "search", Placeholder: "deny, write, 10.0."},
	}}
	q.fromQuery(f)
	all, err := findACLs(q, k, f.value("user"), f.value("resource"))
	if admin.AuthorizerDisabled(err) {
		return noAuthorizer("ACLs")
	}
	f.succeeded(err)
	d := &aclList{ACLs: []aclRow{}, Filter: f, Filtered: f.value("user")+f.value("resource")+f.value("q") != ""}
	all, d.List = paginate(q, "ACLs", all, func(e access.Entry) string {
		a := admin.ACLs([]access.Entry{e})[0]
		return strings.Join([]string{a.Principal, a.Permission, a.Operation, a.Argument, a.Host}, " ")
	}, nil)
	p, mayChange := securityPage("ACLs", "acls", d), q.mayOnCluster(access.Alter)
	for i, a := range admin.ACLs(all) {
		row := aclRow{ACL: a, Sentence: admin.DescribeACL(&all[i])}
		if mayChange {
			row.Delete = link("acls", "delete") + "?acl=" + aclID(all[i])
		}
		d.ACLs = append(d.ACLs, row)
	}
	if mayChange {
		p.Actions = []anchor{{"Create ACLs", withQuery(link("new-acl"), "user", f.value("user")), "primary"}}
	}
	p.Refresh = refreshSeconds
	if f.Problem != nil {
		p.Refresh, p.Status = 0, f.status()
		if q.wantsJSON() {
			return nil, f.Problem
		}
	}
	return p, nil
}

// withQuery adds a parameter to a path, unless its value is empty.
func withQuery(path, name, value string) string {
	if value == "" {
		return path
	}
	return path + "?" + url.Values{name: {value}}.Encode()
}

// aclID identifies an ACL in an address. Its attributes could act as a filter there, and match other ACLs as well.
func aclID(e access.Entry) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %d %d %t", e.Principal, e.Host, e.Name, e.Resource, e.Pattern, e.Operation, e.Allow))
	return fmt.Sprintf("%x", sum[:16])
}

// accessFields are the arguments of `millrace acl allow` and `millrace acl explain`.
func accessFields() []*field {
	operations := []option{{"consume", "Consume"}, {"produce", "Produce"}}
	for _, name := range admin.OperationNames() {
		operations = append(operations, option{name, strings.ToUpper(strings.ReplaceAll(name, "-", "_"))})
	}
	return []*field{
		{Name: "user", Label: "User", Required: true, Exact: true, Hint: "A user, or `Group:NAME`."},
		{Name: "operation", Label: "Operation", Type: "select", Value: "consume", Options: operations},
		{Name: "resource", Label: "Resource", Required: true, Exact: true,
			Hint: "A topic, `group:NAME`, `transactional-id:NAME`, `subject:NAME`, `user:NAME` or `cluster`."},
		{Name: "group", Label: "Consumer group", Exact: true, Placeholder: "Optional", Hint: "With Consume."},
		{Name: "transactional-id", Label: "Transactional ID", Exact: true, Placeholder: "Optional",
			Hint: "With Produce."},
		{Name: "host", Label: "Client address", Exact: true, Placeholder: "Any"},
	}
}

// accessRequest reads accessFields, and sets the errors of those that do not fit the operation.
func accessRequest(f *form) (o *admin.ACLRequest, user, operation, resource string) {
	value := f.value
	o = &admin.ACLRequest{Group: value("group"), TransactionalID: value("transactional-id"), Host: cmp.Or(value("host"), access.Anywhere)}
	for _, name := range []string{"user", "resource"} {
		if value(name) == "" {
			f.Field(name).Error = "This field is required."
		}
	}
	if o.Group != "" && value("operation") != "consume" {
		f.Field("group").Error = "A group goes with Consume. For another operation, enter `group:NAME` as the resource."
	}
	if o.TransactionalID != "" && value("operation") != "produce" {
		f.Field("transactional-id").Error = "A transactional ID goes with Produce. For another operation, enter `transactional-id:NAME` as the resource."
	}
	return o, value("user"), value("operation"), value("resource")
}

// accepts reports whether the form's values gave no error, and shows the error otherwise.
func (f *form) accepts(err error) bool {
	return err == nil || f.fail(&problem{Status: http.StatusUnprocessableEntity, Message: err.Error()})
}

func createACLs(q *request, k admin.Client) (*page, error) {
	p, err := securityForm(q, access.Alter, "ACLs", link("acls"), "Create ACLs")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Create ACLs", Cancel: link("acls"), Fields: slices.Insert(accessFields(), 1,
		&field{Name: "permission", Label: "Permission", Type: "select", Value: "allow", Options: []option{{"allow", "Allow"}, {"deny", "Deny"}},
			Hint: "Deny overrides allow."})}
	f.Field("group").Hint = "With Allow and Consume."
	f.Field("transactional-id").Hint = "With Allow and Produce."
	f.Field("user").Hint, f.Field("user").Focus = "`*` is everybody.", true
	f.Field("resource").Hint += " `orders-*` is a prefix, and `*` matches all names."
	f.Field("host").Hint = "An IP address, or a range such as `10.0.0.0/8`."
	q.fromQuery(f)
	if q.submitted(f) {
		o, user, operation, resource := accessRequest(f)
		if f.valid() {
			entries, err := o.Entries(user, operation, resource, f.value("permission") == "allow")
			changes := changecheck.Additions(entries)
			if f.accepts(err) && q.approved(k, f, changes...) && f.succeeded(k.CreateACLs(q.ctx, entries)) {
				return q.done(withQuery(link("acls"), "user", user), "%s", createdText(changes, user))
			}
		}
	}
	p.Template, p.Data, p.Status = "acl-form", f, f.status()
	return p, nil
}

// createdText counts only the ACLs that are new.
func createdText(additions []changecheck.Change, user string) string {
	added, existing := changecheck.Partition(additions)
	switch {
	case len(added) == 0:
		return fmt.Sprintf("Nothing was created: %s already had these ACLs.", user)
	case len(existing) > 0:
		return fmt.Sprintf("Created %s for %s; %d already existed.", count(int64(len(added)), "ACL"), user,
			len(existing))
	}
	return fmt.Sprintf("Created %s for %s.", count(int64(len(added)), "ACL"), user)
}

func deleteACL(q *request, k admin.Client) (*page, error) {
	p, err := securityForm(q, access.Alter, "ACLs", link("acls"), "Delete ACL")
	if err != nil {
		return nil, err
	}
	all, err := findACLs(q, k, "", "")
	if err != nil {
		return nil, err
	}
	id := q.query.Get("acl")
	i := slices.IndexFunc(all, func(e access.Entry) bool { return aclID(e) == id })
	if i < 0 {
		return nil, &problem{Status: http.StatusNotFound, Message: "this ACL does not exist, or has been deleted"}
	}
	e := &all[i]
	name, effect := strings.TrimPrefix(e.Principal, "User:"), "Clients that depend on it are refused from then on."
	if !e.Allow {
		effect = "What it denies becomes possible if another ACL allows it."
	}
	f := &form{Submit: "Delete ACL", Danger: true, Cancel: link("acls"), Fields: []*field{confirmation(name)},
		Text: []string{"This deletes the ACL “" + admin.DescribeACL(e) + "”.", effect}}
	if q.confirmed(f, name) && q.approved(k, f, &changecheck.ACL{Entry: *e, Remove: true, Named: !e.Allow}) {
		if _, err := k.DeleteACLs(q.ctx, []kmsg.DeleteACLsRequestFilter{admin.ExactACLFilter(e)}); f.succeeded(err) {
			return q.done(f.Cancel, "Deleted the ACL “%s”.", admin.DescribeACL(e))
		}
	}
	return f.show(p)
}

// memberships splits a list of groups at semicolons, because names from LDAP contain commas.
func memberships(list string) (groups []string) {
	for name := range strings.SplitSeq(list, ";") {
		if name = strings.TrimSpace(name); name != "" {
			groups = append(groups, name)
		}
	}
	return groups
}

type accessAnswer struct {
	Form        *form                   `json:"form"`
	Explanation *aclexplain.Explanation `json:"explanation,omitempty"`
	// Remedies lead to the forms that would allow what was asked.
	Remedies []anchor `json:"-"`
}

// accessRemedies returns the link that creates the missing ACLs, and one to each DENY that decides.
func (q *request) accessRemedies(e *aclexplain.Explanation) (links []anchor) {
	mayChange := q.mayOnCluster(access.Alter)
	if e.Grant != "" && mayChange {
		query := maps.Clone(q.query)
		query.Set("operation", e.Grant)
		links = append(links, anchor{Label: "Create the missing ACLs", URL: link("new-acl") + "?" + query.Encode()})
	}
	for _, r := range e.Rights {
		for _, denial := range r.Denials {
			resource := admin.ACLs([]access.Entry{denial})[0].Argument
			what := " the DENY of " + denial.Operation.String() + " on " + resource
			to := anchor{Label: "Show" + what, URL: withQuery(link("acls"), "user", denial.Principal)}
			if mayChange {
				to = anchor{"Delete" + what, link("acls", "delete") + "?acl=" + aclID(denial), "danger"}
			}
			if !slices.Contains(links, to) {
				links = append(links, to)
			}
		}
	}
	return links
}

// allSchemas is the aclexplain.SchemaReader of the console.
func (q *request) allSchemas(context.Context, admin.Client) (*schemas.Image, error) {
	return q.schemas.Image(q.user)
}

// explainAccess is `millrace acl explain`. Its form is sent with GET, so that an answer has an address.
func explainAccess(q *request, k admin.Client) (*page, error) {
	const tab = "Explain access"
	if err := q.requireOnCluster(access.Describe); err != nil {
		return deniedTab(tab, err)
	}
	if _, err := findACLs(q, k, q.user.Who().User(), "cluster"); admin.AuthorizerDisabled(err) {
		return noAuthorizer(tab)
	}
	f := &form{Fields: accessFields()}
	f.Field("host").Hint = "Without it, the answer names the addresses for which it differs."
	f.Fields = append(f.Fields, &field{Name: "member-of", Label: "Member of", Placeholder: "Optional",
		Hint: "The groups that the user's token names, separated by semicolons."},
		&field{Name: "unknown-groups", Label: "The user has a token that lacks a groups claim", Type: "checkbox"})
	f.Field("operation").Options = slices.DeleteFunc(f.Field("operation").Options, func(o option) bool { return o.Value == "all" })
	q.fromQuery(f)
	d := &accessAnswer{Form: f}
	if q.query.Has("resource") {
		o, user, operation, resource := accessRequest(f)
		question, err := aclexplain.NewQuestion(o, user, operation, resource, memberships(f.value("member-of")))
		if f.valid() && f.accepts(err) {
			if f.value("unknown-groups") != "" {
				question.WithUnknownGroups()
			}
			d.Explanation, err = aclexplain.Explain(q.ctx, k, question, q.allSchemas)
			f.succeeded(err)
		}
	}
	if d.Explanation != nil {
		d.Remedies = q.accessRemedies(d.Explanation)
	}
	p := securityPage(tab, "acl-explain", d)
	p.Status = f.status()
	return p, nil
}
