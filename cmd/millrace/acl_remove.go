package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

func (s aclCommands) remove() *cobra.Command {
	var o aclRequest
	var all bool
	c := &cobra.Command{
		Use:        "remove USER OPERATION RESOURCE | remove USER --all",
		SuggestFor: []string{"delete", "rm", "revoke"},
		Short:      "Remove ACLs added by `acl allow` or `acl deny`",
		Long:       "Remove ACLs, given the arguments that added them. Both allow and deny ACLs are removed, for all hosts.",
		Example:    "  millrace acl remove bob consume orders --group app\n  millrace acl remove bob --all",
		Args:       cobra.RangeArgs(1, 3),
		RunE: func(c *cobra.Command, args []string) error {
			filters, err := o.filters(args, all)
			if err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				removed, err := k.removeEntries(ctx, filters)
				if err != nil {
					return err
				}
				if len(removed) == 0 {
					return &failure{exit: exitNotFound, message: "no matching ACL", hint: "see `millrace acl list " + argument(args[0], "USER") + "`"}
				}
				return s.printEntries("removed", removed)
			})
		},
	}
	aclFlags(c, &o)
	c.Flags().BoolVar(&all, "all", false, "remove all ACLs of the user")
	return c
}

// filters find the entries that the arguments mean.
func (o *aclRequest) filters(args []string, all bool) ([]kmsg.DeleteACLsRequestFilter, error) {
	filter := func() kmsg.DeleteACLsRequestFilter {
		f, principal := kmsg.NewDeleteACLsRequestFilter(), principalOf(args[0])
		f.ResourceType, f.ResourcePatternType, f.Principal = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, &principal
		f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		return f
	}
	switch {
	case all && len(args) == 1:
		return []kmsg.DeleteACLsRequestFilter{filter()}, nil
	case all || len(args) != 3:
		return nil, errors.New("specify either an operation and a resource, or --all")
	}
	o.host = access.Anywhere
	entries, err := o.entries(args[0], args[1], args[2], true)
	var filters []kmsg.DeleteACLsRequestFilter
	for i := range entries {
		e, f := &entries[i], filter()
		f.ResourceType, f.ResourceName, f.ResourcePatternType = kmsg.ACLResourceType(e.Resource), &e.Name, kmsg.ACLResourcePatternType(e.Pattern)
		f.Operation = kmsg.ACLOperation(e.Operation)
		filters = append(filters, f)
	}
	return filters, err
}

func (k groupClient) removeEntries(ctx context.Context, filters []kmsg.DeleteACLsRequestFilter) ([]access.Entry, error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	q.Filters = filters
	a, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return nil, fmt.Errorf("deleting ACLs: %w", err)
	}
	var removed []access.Entry
	for i := range a.Results {
		r := &a.Results[i]
		if err := refusedEntry(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
		for j := range r.MatchingACLs {
			e := &r.MatchingACLs[j]
			if err := refusedEntry(e.ErrorCode, e.ErrorMessage); err != nil {
				return nil, err
			}
			removed = append(removed, access.Entry{
				Resource: access.Resource(e.ResourceType), Pattern: access.Pattern(e.ResourcePatternType), Name: e.ResourceName,
				Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	slices.SortFunc(removed, access.Entry.Compare)
	return removed, nil
}
