package login

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/claimrule"
)

// The limits of a user's groups. Entra ID puts at most 200 groups into a token, and Okta 100.
const (
	MaxGroups     = 1000
	MaxGroupBytes = 32 << 10
)

// GroupClaims specifies where a token has the groups of its user. The zero value reads none.
type GroupClaims struct {
	// Names are the claims. A dot selects a member of an object, as in realm_access.roles, or is part of a name.
	Names []string
	// Delimiter splits a claim that is one string. Without it, the string is one group.
	Delimiter string
	// Required rejects a token that has none of the claims. Providers commonly omit the claim for a user without groups.
	Required bool
	// Exempt selects the tokens in which a missing claim means no groups, such as those of a service account.
	Exempt claimrule.Rule
}

// Unknown reports whether the user of a token may be in groups that Read does not return: a claim is missing, or none
// is configured. A client can often have a claim left out by its choice of scopes.
func (g *GroupClaims) Unknown(sources ...map[string]any) bool {
	missing := func(name string) bool { return claimOf(sources, name) == nil }
	incomplete := len(g.Names) == 0 || slices.ContainsFunc(g.Names, missing)
	return incomplete && !g.exempts(sources)
}

func (g *GroupClaims) exempts(sources []map[string]any) bool {
	return g.Exempt.String() != "" && g.Exempt.Check(func(name string) any { return claimOf(sources, name) }) == nil
}

// claimOf returns a claim's value in the first source that has it, or nil.
func claimOf(sources []map[string]any, name string) any {
	for _, claims := range sources {
		if value := findClaim(claims, name); value != nil {
			return value
		}
	}
	return nil
}

// Complete reports whether a token has all of the claims.
func (g *GroupClaims) Complete(claims map[string]any) bool {
	return !slices.ContainsFunc(g.Names, func(name string) bool { return findClaim(claims, name) == nil })
}

// Read returns the groups in the claims of a token, sorted and distinct. With several sources, each claim comes from the first
// one that has it. Read returns all groups or an error, because a deny ACL may name any one.
func (g *GroupClaims) Read(sources ...map[string]any) ([]string, error) {
	var groups []string
	present := false
	for _, name := range g.Names {
		value, err := firstClaim(sources, name)
		if err != nil {
			return nil, err
		}
		present = present || value != nil
		found, ok := g.names(value)
		if !ok {
			return nil, fmt.Errorf("the claim %s is neither a string nor a list of strings", name)
		}
		groups = append(groups, found...)
	}
	if g.Required && !present && !g.exempts(sources) {
		return nil, fmt.Errorf("the token lacks the required groups claim %s", strings.Join(g.Names, " or "))
	}
	groups = slices.DeleteFunc(groups, func(name string) bool { return name == "" })
	slices.Sort(groups)
	groups = slices.Compact(groups)
	size := 0
	for _, name := range groups {
		size += len(name)
	}
	if len(groups) > MaxGroups || size > MaxGroupBytes {
		return nil, fmt.Errorf("the token has %d groups of %d bytes; the limits are %d groups and %d bytes", len(groups), size, MaxGroups, MaxGroupBytes)
	}
	return groups, nil
}

// names returns the groups in the value of one claim, which is nil if the claim is absent.
func (g *GroupClaims) names(value any) (names []string, ok bool) {
	switch value := value.(type) {
	case nil:
		return nil, true
	case string:
		if g.Delimiter == "" {
			return []string{value}, true
		}
		for name := range strings.SplitSeq(value, g.Delimiter) {
			names = append(names, strings.TrimSpace(name))
		}
		return names, true
	case []any:
		for _, element := range value {
			name, isString := element.(string)
			if !isString {
				return nil, false
			}
			names = append(names, name)
		}
		return names, true
	}
	return nil, false
}

// firstClaim returns a claim's value in the first source that has it, or nil. It fails if an earlier source says that it
// omits the claim.
func firstClaim(sources []map[string]any, name string) (any, error) {
	for _, claims := range sources {
		if value := findClaim(claims, name); value != nil {
			return value, nil
		}
		if leftOut(claims, name) {
			return nil, fmt.Errorf("the provider left the claim %s out of the token, usually because the user has too many groups: "+
				"make it send only the groups that are assigned to this application", name)
		}
	}
	return nil, nil
}

// findClaim returns the value at a path, or nil. Names may contain dots themselves, as URLs and Keycloak's client ids do, so each
// dot is tried both ways, longer names first.
func findClaim(claims map[string]any, path string) any {
	if value := claims[path]; value != nil {
		return value
	}
	for end := strings.LastIndexByte(path, '.'); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		inner, _ := claims[path[:end]].(map[string]any)
		if inner == nil {
			continue
		}
		if value := findClaim(inner, path[end+1:]); value != nil {
			return value
		}
	}
	return nil
}

// leftOut reports whether a token says that a claim exists elsewhere: by a distributed claim (OpenID Connect Core, 5.6.2), or by
// Entra ID's hasgroups.
func leftOut(claims map[string]any, name string) bool {
	elsewhere, _ := claims["_claim_names"].(map[string]any)
	if elsewhere[name] != nil {
		return true
	}
	hasGroups := claims["hasgroups"] == true || claims["hasgroups"] == "true"
	return name == "groups" && hasGroups
}
