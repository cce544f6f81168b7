package login

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/base/claimrule"
)

func TestReadGroups(t *testing.T) {
	many := func(n, length int) string {
		var names []string
		for i := range n {
			names = append(names, fmt.Sprintf(`"%0*d"`, length, i))
		}
		return `{"groups":[` + strings.Join(names, ",") + `]}`
	}
	groups := GroupClaims{Names: []string{"groups"}}
	for name, c := range map[string]struct {
		from    GroupClaims
		claims  string
		want    []string
		refusal string
	}{
		"not configured":   {claims: `{"groups":["a"],"hasgroups":true}`},
		"a list":           {from: groups, claims: `{"groups":["b","a","b",""]}`, want: []string{"a", "b"}},
		"paths and commas": {from: groups, claims: `{"groups":["/eng/data","CN=a,OU=b"]}`, want: []string{"/eng/data", "CN=a,OU=b"}},
		"one string":       {from: groups, claims: `{"groups":"CN=a,OU=b"}`, want: []string{"CN=a,OU=b"}},
		"a delimiter":      {from: GroupClaims{Names: groups.Names, Delimiter: ","}, claims: `{"groups":"b, a"}`, want: []string{"a", "b"}},
		"absent":           {from: groups, claims: `{}`},
		"null":             {from: groups, claims: `{"groups":null}`},
		"nested, with a dot in the client id": {
			from:   GroupClaims{Names: []string{"realm_access.roles", "resource_access.my.app.roles"}},
			claims: `{"realm_access":{"roles":["a"]},"resource_access":{"my":{"x":1},"my.app":{"roles":["b"]}}}`, want: []string{"a", "b"},
		},
		"a URL as the name":  {from: GroupClaims{Names: []string{"https://example.com/groups"}}, claims: `{"https://example.com/groups":["a"]}`, want: []string{"a"}},
		"required and empty": {from: GroupClaims{Names: groups.Names, Required: true}, claims: `{"groups":[]}`},
		"required":           {from: GroupClaims{Names: groups.Names, Required: true}, claims: `{}`, refusal: "lacks the required"},
		"overage":            {from: groups, claims: `{"_claim_names":{"groups":"src1"},"_claim_sources":{"src1":{}}}`, refusal: "too many groups"},
		"hasgroups":          {from: groups, claims: `{"hasgroups":true}`, refusal: "too many groups"},
		"overage of a claim that is not read": {
			from: GroupClaims{Names: []string{"roles"}}, claims: `{"roles":["a"],"hasgroups":true,"_claim_names":{"groups":"src1"}}`, want: []string{"a"},
		},
		"an object":      {from: groups, claims: `{"groups":{"a":1}}`, refusal: "neither a string"},
		"a number":       {from: groups, claims: `{"groups":["a",1]}`, refusal: "neither a string"},
		"too many":       {from: groups, claims: many(MaxGroups+1, 4), refusal: "the limits are"},
		"too many bytes": {from: groups, claims: many(200, 200), refusal: "the limits are"},
	} {
		var claims map[string]any
		if err := json.Unmarshal([]byte(c.claims), &claims); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := c.from.Read(claims)
		if (err != nil) != (c.refusal != "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got error %v, want %q", name, err, c.refusal)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got groups %q, want %q", name, got, c.want)
		}
	}
}

func TestUnknownGroups(t *testing.T) {
	exempt, err := claimrule.Parse("client_id=billing")
	if err != nil {
		t.Fatal(err)
	}
	one, two := GroupClaims{Names: []string{"groups"}, Exempt: exempt}, GroupClaims{Names: []string{"groups", "roles"}}
	for _, c := range []struct {
		from    GroupClaims
		claims  string
		unknown bool
	}{
		{one, `{"groups":[]}`, false}, {one, `{"groups":""}`, false}, {one, `{}`, true}, {one, `{"groups":null}`, true},
		{one, `{"client_id":"billing"}`, false}, {one, `{"client_id":"cli"}`, true},
		{two, `{"roles":["a"]}`, true}, {two, `{"roles":["a"],"groups":[]}`, false},
		{GroupClaims{}, `{"groups":["a"]}`, true}, {GroupClaims{Exempt: exempt}, `{"client_id":"billing"}`, false},
	} {
		var claims map[string]any
		if err := json.Unmarshal([]byte(c.claims), &claims); err != nil {
			t.Fatal(err)
		}
		if got := c.from.Unknown(claims); got != c.unknown {
			t.Errorf("%s with the claims %v: got unknown=%t, want %t", c.claims, c.from.Names, got, c.unknown)
		}
	}
}
