package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

// ACLFile is the format of exported ACLs.
type ACLFile struct {
	Entries []ACL `json:"entries"`
}

// ExportACLs returns all ACLs.
func (k Client) ExportACLs(ctx context.Context) (ACLFile, error) {
	all, err := k.ListACLs(ctx, allACLs())
	return ACLFile{ACLs(all)}, err
}

// ParseACLFile reads and validates an ACLFile.
func ParseACLFile(text []byte) ([]access.Entry, error) {
	var f ACLFile
	if err := decodeStrictly(text, &f); err != nil {
		return nil, err
	}
	if f.Entries == nil {
		return nil, errors.New(`the list "entries" is missing`)
	}
	entries := make([]access.Entry, len(f.Entries))
	for i := range f.Entries {
		var err error
		if entries[i], err = f.Entries[i].entry(); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
	}
	return entries, nil
}

// entry is the inverse of newACL. No field has a default: a guess could grant more than was meant.
func (a *ACL) entry() (e access.Entry, err error) {
	for _, field := range [][2]string{{"principal", a.Principal}, {"host", a.Host}, {"permission", a.Permission},
		{"operation", a.Operation}, {"resource", a.Resource}, {"pattern", a.Pattern}, {"name", a.Name}} {
		if field[1] == "" {
			return e, fmt.Errorf("%q is missing", field[0])
		}
	}
	e = access.Entry{Principal: a.Principal, Host: a.Host, Name: a.Name, Allow: strings.EqualFold(a.Permission, "ALLOW")}
	if !e.Allow && !strings.EqualFold(a.Permission, "DENY") {
		return e, fmt.Errorf("permission %q is not one of ALLOW, DENY", a.Permission)
	}
	if e.Operation, err = named("operation", a.Operation, operations); err != nil {
		return e, err
	}
	if e.Resource, err = named("resource", a.Resource, slices.Sorted(maps.Values(resourceTypes))); err != nil {
		return e, err
	}
	if e.Pattern, err = named("pattern", a.Pattern, []access.Pattern{access.Literal, access.Prefixed}); err != nil {
		return e, err
	}
	return e, e.Check()
}

// named returns the value with a name, in any case and with - or _.
func named[T fmt.Stringer](field, name string, values []T) (none T, err error) {
	var names []string
	for _, v := range values {
		if strings.EqualFold(v.String(), strings.ReplaceAll(name, "-", "_")) {
			return v, nil
		}
		names = append(names, v.String())
	}
	return none, fmt.Errorf("%s %q is not one of %s", field, name, strings.Join(names, ", "))
}

// ACLImport is what an import changes.
type ACLImport struct {
	Added, Removed []access.Entry
	Unchanged      int
}

// PlanACLImport finds the entries that the cluster lacks, and with replace all others that it has.
func (k Client) PlanACLImport(ctx context.Context, entries []access.Entry, replace bool) (*ACLImport, error) {
	have, err := k.ListACLs(ctx, allACLs())
	if err != nil {
		return nil, err
	}
	exists, wanted, done := map[access.Entry]bool{}, map[access.Entry]bool{}, &ACLImport{}
	for _, e := range have {
		exists[e] = true
	}
	for _, e := range entries {
		switch {
		case wanted[e]:
		case exists[e]:
			done.Unchanged++
		default:
			done.Added = append(done.Added, e)
		}
		wanted[e] = true
	}
	if replace {
		done.Removed = slices.DeleteFunc(have, func(e access.Entry) bool { return wanted[e] })
	}
	return done, nil
}

// ImportACLs makes the additions of a plan in one change, and its removals in a second.
func (k Client) ImportACLs(ctx context.Context, plan *ACLImport) error {
	if len(plan.Added) > 0 {
		if err := k.CreateACLs(ctx, plan.Added); err != nil {
			return err
		}
	}
	if len(plan.Removed) == 0 {
		return nil
	}
	filters := make([]kmsg.DeleteACLsRequestFilter, len(plan.Removed))
	for i := range plan.Removed {
		filters[i] = ExactACLFilter(&plan.Removed[i])
	}
	if _, err := k.DeleteACLs(ctx, filters); err != nil {
		return &Error{Kind: Rejected,
			Message: fmt.Sprintf("the file's ACLs exist now, but removing the others failed: %v", err),
			Hint:    "repeat the import, as a principal that may ALTER the cluster"}
	}
	return nil
}
