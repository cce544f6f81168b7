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

// ACLFilter matches the ACLs of a user, given as a list of at most one, that apply to a resource. Either may be empty.
func ACLFilter(user []string, resource string) (*kmsg.DescribeACLsRequest, error) {
	q := allACLs()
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

// ListACLs returns the ACLs that match a filter, sorted by principal.
func (k Client) ListACLs(ctx context.Context, filter *kmsg.DescribeACLsRequest) ([]access.Entry, error) {
	a, err := filter.RequestWith(ctx, k)
	if err != nil {
		return nil, fmt.Errorf("describing ACLs: %w", err)
	}
	if err := aclError(a.ErrorCode, a.ErrorMessage); err != nil {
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

// DeleteFilters returns the filters for the arguments USER OPERATION RESOURCE, or with all for USER alone.
func (o *ACLRequest) DeleteFilters(args []string, all bool) ([]kmsg.DeleteACLsRequestFilter, error) {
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
	o.Host = access.Anywhere
	entries, err := o.Entries(args[0], args[1], args[2], true)
	var filters []kmsg.DeleteACLsRequestFilter
	for i := range entries {
		e, f := &entries[i], filter()
		f.ResourceType, f.ResourceName, f.ResourcePatternType = kmsg.ACLResourceType(e.Resource), &e.Name, kmsg.ACLResourcePatternType(e.Pattern)
		f.Operation = kmsg.ACLOperation(e.Operation)
		filters = append(filters, f)
	}
	return filters, err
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
