package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

// aclCommands are those of `millrace acl`.
type aclCommands struct{ *session }

func (s aclCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "acl",
		SuggestFor: []string{"acls", "right", "rights"},
		Short:      "Manage ACLs and explain authorization decisions",
		Long: "Manage access control lists (ACLs). An ACL allows or denies a principal an operation on a resource. Deny takes " +
			"precedence over allow.\n\n" +
			"RESOURCE is a topic name, a name prefixed with topic:, group:, transactional-id: or user:, or cluster. A trailing * " +
			"makes a name a prefix pattern; * alone matches all names. USER is given without \"User:\", and '*' matches all users. " +
			"OPERATION is produce, consume, or a Kafka ACL operation such as describe-configs. See docs/acls.md.",
	}
	family(c)
	s.addClientCommands(c, s.change(true), s.change(false), s.list(), s.remove(), s.explain())
	return c
}

// aclFlags are those of entries.
func aclFlags(c *cobra.Command, o *aclRequest) {
	f := c.Flags()
	f.StringVar(&o.group, "group", "", "with consume: the consumer group")
	f.StringVar(&o.transactionalID, "transactional-id", "", "with produce: the transactional ID")
	f.BoolVar(&o.create, "create", false, "with produce: include permission to create the topic")
	f.BoolVar(&o.literal, "literal", false, "treat a trailing * as part of the name")
}

// change is `acl allow` and `acl deny`.
func (s aclCommands) change(allow bool) *cobra.Command {
	var o aclRequest
	c := &cobra.Command{
		Use:   "allow USER OPERATION RESOURCE",
		Short: "Add ACLs that allow produce, consume, or a single Kafka operation",
		Example: "  millrace acl allow bob consume orders --group app\n  millrace acl allow shop produce 'orders-*'\n" +
			"  millrace acl allow alice all cluster",
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			entries, err := o.entries(args[0], args[1], args[2], allow)
			if err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				if err := k.createEntries(ctx, entries); err != nil {
					return err
				}
				return s.printEntries("added", entries)
			})
		},
	}
	if !allow {
		c.Use, c.Short = "deny USER OPERATION RESOURCE", "Add ACLs that deny an operation, overriding any that allow it"
		c.Example = "  millrace acl deny bob consume salaries"
	}
	aclFlags(c, &o)
	c.Flags().StringVar(&o.host, "host", access.Anywhere, "client address that the ACL applies to; Millrace also accepts CIDR ranges such as 10.0.0.0/8")
	return c
}

// createEntries adds entries, and fails at the first that was refused.
func (k groupClient) createEntries(ctx context.Context, entries []access.Entry) error {
	q := kmsg.NewPtrCreateACLsRequest()
	for i := range entries {
		e := &entries[i]
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = kmsg.ACLResourceType(e.Resource), e.Name, kmsg.ACLResourcePatternType(e.Pattern)
		one.Principal, one.Host, one.Operation, one.PermissionType = e.Principal, e.Host, kmsg.ACLOperation(e.Operation), permissionType(e.Allow)
		q.Creations = append(q.Creations, one)
	}
	a, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return fmt.Errorf("creating ACLs: %w", err)
	}
	for i, r := range a.Results {
		if err := refusedEntry(r.ErrorCode, r.ErrorMessage); err != nil {
			return fmt.Errorf("%s: %w", sentence(&entries[i]), err)
		}
	}
	return nil
}

// refusedEntry is the error of an answer about access entries.
func refusedEntry(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.SecurityDisabled):
		return &failure{exit: exitRefused, kafka: kerr.SecurityDisabled.Message, message: "authorization is disabled: the brokers allow every operation",
			hint: "set authorizer.class.name in the broker properties; `millrace secure init` generates such properties"}
	case message != nil && *message != "" && refusedRight[code] == "":
		return &failure{exit: exitRefused, kafka: err.(*kerr.Error).Message, message: *message}
	}
	return err
}

// printEntries says what was done with entries.
func (s aclCommands) printEntries(done string, entries []access.Entry) error {
	if s.json {
		return s.printJSON(map[string]any{done: shownEntries(entries)})
	}
	for i := range entries {
		if _, err := printf(s.out, "%s: %s\n", done, sentence(&entries[i])); err != nil {
			return err
		}
	}
	return nil
}

// entriesOf asks for the entries that a filter finds.
func (k groupClient) entriesOf(ctx context.Context, filter *kmsg.DescribeACLsRequest) ([]access.Entry, error) {
	a, err := filter.RequestWith(ctx, k.client)
	if err != nil {
		return nil, fmt.Errorf("describing ACLs: %w", err)
	}
	if err := refusedEntry(a.ErrorCode, a.ErrorMessage); err != nil {
		return nil, err
	}
	all := []access.Entry{}
	for i := range a.Resources {
		r := &a.Resources[i]
		for _, e := range r.ACLs {
			all = append(all, access.Entry{
				Resource: access.Resource(r.ResourceType), Pattern: access.Pattern(r.ResourcePatternType), Name: r.ResourceName,
				Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	slices.SortFunc(all, func(a, b access.Entry) int { return cmp.Or(cmp.Compare(a.Principal, b.Principal), a.Compare(b)) })
	return all, nil
}

// everyEntry is the filter that finds all.
func everyEntry() *kmsg.DescribeACLsRequest {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	return q
}

// aclFilter matches the ACLs of a user, given as a list of at most one, that apply to a resource. Either may be empty.
func aclFilter(user []string, resource string) (*kmsg.DescribeACLsRequest, error) {
	q := everyEntry()
	if len(user) > 0 {
		principal := principalOf(user[0])
		q.Principal = &principal
	}
	if resource != "" {
		p, err := parsePattern(resource, true)
		if err != nil {
			return nil, err
		}
		q.ResourceType, q.ResourceName, q.ResourcePatternType = kmsg.ACLResourceType(p.kind), &p.name, kmsg.ACLResourcePatternTypeMatch
	}
	return q, nil
}

func (s aclCommands) list() *cobra.Command {
	var on string
	c := &cobra.Command{
		Use:        "list [USER]",
		SuggestFor: []string{"ls"},
		Short:      "List ACLs, optionally filtered by user or resource",
		Example:    "  millrace acl list bob\n  millrace acl list --on group:app",
		Args:       cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q, err := aclFilter(args, on)
			if err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				all, err := k.entriesOf(ctx, q)
				if err != nil {
					return err
				}
				return aclList.print(s.session, shownEntries(all))
			})
		},
	}
	c.Flags().StringVar(&on, "on", "", "only ACLs that match this resource: a topic, group:NAME, and so on")
	return c
}

// aclList is the output of the list command.
var aclList = listing[shownEntry]{
	key:     "entries",
	empty:   "no ACLs; add some with `millrace acl allow`",
	columns: []string{"PRINCIPAL", "PERMISSION", "OPERATION", "RESOURCE", "HOST"},
	row: func(e *shownEntry) []any {
		return []any{printable(e.Principal), e.Permission, e.Operation, printable(e.argument), e.Host}
	},
}
