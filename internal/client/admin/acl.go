package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

// CreateACLs creates ACLs, and returns an error for the first that was rejected.
func (k Client) CreateACLs(ctx context.Context, entries []access.Entry) error {
	q := kmsg.NewPtrCreateACLsRequest()
	for i := range entries {
		e := &entries[i]
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = kmsg.ACLResourceType(e.Resource), e.Name, kmsg.ACLResourcePatternType(e.Pattern)
		one.Principal, one.Host, one.Operation, one.PermissionType = e.Principal, e.Host, kmsg.ACLOperation(e.Operation), permissionType(e.Allow)
		q.Creations = append(q.Creations, one)
	}
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return fmt.Errorf("creating ACLs: %w", err)
	}
	for i, r := range a.Results {
		if err := aclError(r.ErrorCode, r.ErrorMessage); err != nil {
			return fmt.Errorf("%s: %w", DescribeACL(&entries[i]), err)
		}
	}
	return nil
}

// aclError converts the error code and message of an ACL response.
func aclError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.SecurityDisabled):
		return &Error{Kind: Rejected, Code: kerr.SecurityDisabled.Message, Message: "authorization is disabled: the brokers allow every operation",
			Hint: "set authorizer.class.name in the broker properties; `millrace secure init` generates such properties"}
	case message != nil && *message != "" && deniedResources[code] == "":
		return &Error{Kind: Rejected, Code: err.(*kerr.Error).Message, Message: *message}
	}
	return err
}

// allACLs returns a filter that matches every ACL.
func allACLs() *kmsg.DescribeACLsRequest {
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny, kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	return q
}

// ACLFilters match the ACLs of a user, given as a list of at most one, that apply to a resource. Either may be empty.
func ACLFilters(user []string, resource string) (filters []*kmsg.DescribeACLsRequest, _ error) {
	q := allACLs()
	if resource != "" {
		p, err := parsePattern(resource, true)
		if err != nil {
			return nil, err
		}
		q.ResourceType, q.ResourceName, q.ResourcePatternType = kmsg.ACLResourceType(p.kind), &p.name, kmsg.ACLResourcePatternTypeMatch
	}
	if len(user) == 0 {
		return append(filters, q), nil
	}
	for _, principal := range storedPrincipals(user[0]) {
		one := *q
		one.Principal = &principal
		filters = append(filters, &one)
	}
	return filters, nil
}

// AllACLs returns all ACLs, sorted by principal.
func (k Client) AllACLs(ctx context.Context) ([]access.Entry, error) {
	return k.ListACLs(ctx, allACLs())
}

// ListACLs returns the ACLs that match one of some disjoint filters, sorted by principal.
func (k Client) ListACLs(ctx context.Context, filters ...*kmsg.DescribeACLsRequest) ([]access.Entry, error) {
	all := []access.Entry{}
	for _, filter := range filters {
		some, err := k.describeACLs(ctx, filter)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	slices.SortFunc(all, func(a, b access.Entry) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), a.Compare(b))
	})
	return all, nil
}

func (k Client) describeACLs(ctx context.Context, filter *kmsg.DescribeACLsRequest) (all []access.Entry, _ error) {
	a, err := filter.RequestWith(ctx, k)
	if err != nil {
		return nil, fmt.Errorf("describing ACLs: %w", err)
	}
	if err := aclError(a.ErrorCode, a.ErrorMessage); err != nil {
		return nil, err
	}
	for i := range a.Resources {
		r := &a.Resources[i]
		for _, e := range r.ACLs {
			all = append(all, access.Entry{
				Resource: access.Resource(r.ResourceType), Pattern: access.Pattern(r.ResourcePatternType), Name: r.ResourceName,
				Principal: e.Principal, Host: e.Host, Operation: access.Operation(e.Operation), Allow: e.PermissionType == kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return all, nil
}

// RemovalFilters returns the filters for the arguments USER OPERATION RESOURCE, or with all for USER alone. They match
// either grants or DENYs, never both, so that revoking access cannot lift a DENY. An empty Host matches all hosts.
func (o *ACLRequest) RemovalFilters(args []string, all, deny bool) (filters []access.Filter, _ error) {
	for _, principal := range storedPrincipals(args[0]) {
		some, err := o.removalFiltersOf(principal, args, all, deny)
		if err != nil {
			return nil, err
		}
		filters = append(filters, some...)
	}
	return filters, nil
}

func (o *ACLRequest) removalFiltersOf(principal string, args []string, all, deny bool) ([]access.Filter, error) {
	filter := access.Filter{
		Resource: access.AnyResource, Pattern: access.AnyPattern, Operation: access.AnyOperation,
		Principal: &principal, Allow: new(!deny),
	}
	if o.Host != "" {
		filter.Host = &o.Host
	}
	switch {
	case all && len(args) == 1 && o.Group+o.TransactionalID == "" && !o.Create:
		return []access.Filter{filter}, nil
	case all || len(args) != 3:
		return nil, errors.New("specify either an operation and a resource, or --all")
	}
	anywhere := *o
	anywhere.Host = access.Anywhere
	entries, err := anywhere.Entries(args[0], args[1], args[2], !deny)
	var filters []access.Filter
	for _, e := range entries {
		filter.Resource, filter.Pattern, filter.Name, filter.Operation = e.Resource, e.Pattern, &e.Name, e.Operation
		filters = append(filters, filter)
	}
	return filters, err
}

// DeleteFilters converts the result of RemovalFilters for DeleteACLs.
func DeleteFilters(filters []access.Filter) (all []kmsg.DeleteACLsRequestFilter) {
	for _, from := range filters {
		f := kmsg.NewDeleteACLsRequestFilter()
		f.ResourceType = kmsg.ACLResourceType(from.Resource)
		f.ResourcePatternType = kmsg.ACLResourcePatternType(from.Pattern)
		f.ResourceName, f.Principal, f.Host = from.Name, from.Principal, from.Host
		f.Operation, f.PermissionType = kmsg.ACLOperation(from.Operation), permissionType(*from.Allow)
		all = append(all, f)
	}
	return all
}

// ExactACLFilter returns the filter that matches one ACL and no other.
func ExactACLFilter(e *access.Entry) kmsg.DeleteACLsRequestFilter {
	f := kmsg.NewDeleteACLsRequestFilter()
	f.ResourceType, f.ResourceName, f.ResourcePatternType = kmsg.ACLResourceType(e.Resource), &e.Name, kmsg.ACLResourcePatternType(e.Pattern)
	f.Principal, f.Host, f.Operation, f.PermissionType = &e.Principal, &e.Host, kmsg.ACLOperation(e.Operation), permissionType(e.Allow)
	return f
}

// AuthorizerDisabled reports whether an ACL request failed because the brokers have no authorizer.
func AuthorizerDisabled(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Code == kerr.SecurityDisabled.Message
}

// DeleteACLs deletes the ACLs that match the filters, and returns them.
func (k Client) DeleteACLs(ctx context.Context, filters []kmsg.DeleteACLsRequestFilter) ([]access.Entry, error) {
	q := kmsg.NewPtrDeleteACLsRequest()
	q.Filters = filters
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("deleting ACLs: %w", err)
	}
	var removed []access.Entry
	for i := range a.Results {
		r := &a.Results[i]
		if err := aclError(r.ErrorCode, r.ErrorMessage); err != nil {
			return nil, err
		}
		for j := range r.MatchingACLs {
			e := &r.MatchingACLs[j]
			if err := aclError(e.ErrorCode, e.ErrorMessage); err != nil {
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
