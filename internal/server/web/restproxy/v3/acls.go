package v3

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

// parseACL reads an ACL or a filter from its fields. Those that are not required match anything if absent.
func parseACL(fields url.Values, required ...string) (f kmsg.DeleteACLsRequestFilter, err error) {
	for _, name := range required {
		if fields.Get(name) == "" {
			return f, rest.Errorf(400, "%s is required", name)
		}
	}
	// A misspelt filter would otherwise match, and delete, more than was meant.
	for name := range fields {
		switch name {
		case "resource_type", "resource_name", "pattern_type", "principal", "host", "operation", "permission":
		default:
			return f, rest.Errorf(400, "unknown ACL field %q", name)
		}
	}
	text := func(name string) *string {
		if v := fields.Get(name); v != "" {
			return &v
		}
		return nil
	}
	enum := func(name string) string { return cmp.Or(fields.Get(name), "ANY") }
	var errs [4]error
	f.ResourceType, errs[0] = kmsg.ParseACLResourceType(enum("resource_type"))
	f.ResourcePatternType, errs[1] = kmsg.ParseACLResourcePatternType(enum("pattern_type"))
	f.Operation, errs[2] = kmsg.ParseACLOperation(enum("operation"))
	f.PermissionType, errs[3] = kmsg.ParseACLPermissionType(enum("permission"))
	if err := cmp.Or(errs[:]...); err != nil {
		return f, rest.Errorf(400, "%v", err)
	}
	f.ResourceName, f.Principal, f.Host = text("resource_name"), text("principal"), text("host")
	return f, nil
}

func (c *call) aclData(entries []access.Entry) []object {
	out := []object{}
	for _, e := range entries {
		permission := "DENY"
		if e.Allow {
			permission = "ALLOW"
		}
		o, query := object{"kind": "KafkaAcl", "cluster_id": c.id}, url.Values{}
		for name, value := range map[string]string{
			"resource_type": e.Resource.String(), "resource_name": e.Name, "pattern_type": kmsg.ACLResourcePatternType(e.Pattern).String(),
			"principal": e.Principal, "host": e.Host, "operation": e.Operation.String(), "permission": permission,
		} {
			o[name], query[name] = value, []string{value}
		}
		o["metadata"] = object{"self": c.url("acls") + "?" + query.Encode()}
		out = append(out, o)
	}
	return out
}

func searchACLs(c *call) ([]object, error) {
	f, err := parseACL(c.URL.Query())
	if err != nil {
		return nil, err
	}
	entries, err := c.admin.ListACLs(c.Context(), &kmsg.DescribeACLsRequest{
		ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType,
		Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType,
	})
	return c.aclData(entries), err
}

func deleteACLs(c *call) (any, error) {
	query, err := url.ParseQuery(c.URL.RawQuery)
	if err != nil {
		return nil, rest.Errorf(400, "invalid query: %v", err)
	}
	f, err := parseACL(query, "resource_type", "pattern_type", "operation", "permission")
	if err != nil {
		return nil, err
	}
	entries, err := c.admin.DeleteACLs(c.Context(), []kmsg.DeleteACLsRequestFilter{f})
	return object{"data": c.aclData(entries)}, err
}

func createACLs(c *call) (any, error) {
	var batch struct {
		Data []map[string]string `json:"data"`
	}
	var into any = &batch
	if !strings.Contains(c.URL.Path, "acls:batch") {
		batch.Data = make([]map[string]string, 1)
		into = &batch.Data[0]
	}
	if err := rest.Read(c.Body, into, 400); err != nil {
		return nil, err
	} else if len(batch.Data) == 0 {
		return nil, rest.Errorf(400, "data is required")
	}
	var entries []access.Entry
	for _, d := range batch.Data {
		fields := url.Values{}
		for name, value := range d {
			fields.Set(name, value)
		}
		f, err := parseACL(fields, "resource_type", "resource_name", "pattern_type", "principal", "host", "operation", "permission")
		if err != nil {
			return nil, err
		} else if f.PermissionType == kmsg.ACLPermissionTypeAny {
			return nil, rest.Errorf(400, "permission must be ALLOW or DENY")
		}
		entries = append(entries, access.Entry{
			Resource: access.Resource(f.ResourceType), Pattern: access.Pattern(f.ResourcePatternType), Name: *f.ResourceName,
			Principal: *f.Principal, Host: *f.Host, Operation: access.Operation(f.Operation), Allow: f.PermissionType == kmsg.ACLPermissionTypeAllow,
		})
	}
	c.status = http.StatusCreated
	return nil, c.admin.CreateACLs(c.Context(), entries)
}
