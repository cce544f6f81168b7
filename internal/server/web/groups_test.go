package web_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/server/web/webtest"
)

// TestGroupsOverHTTP has one user with two tokens. The clients and consumer instances of one must not serve the other.
func TestGroupsOverHTTP(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	c, _ := twoListeners(t, i, new(webtest.WallClock), map[string]string{
		"millrace.http.listener.name": "web", "sasl.oauthbearer.groups.claim.name": "groups",
	})
	as := func(claim string, value any) []string {
		now := time.Now().Unix()
		token, err := jwt.Signed(i.signer).Claims(map[string]any{"iss": "tests", "aud": "millrace", "sub": "bob", "iat": now, "exp": now + 3600, claim: value}).Serialize()
		must(t, err)
		return bearer(token)
	}
	c.Topic("orders", 1)
	for _, acls := range []*kadm.ACLBuilder{kadm.NewACLs().Allow("Group:eng").Topics("orders").Groups("app"), kadm.NewACLs().Deny("Group:guests").Topics("orders")} {
		_, err := c.Kadm().CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
		must(t, err)
	}
	many := []string{"eng"}
	for n := range 500 {
		many = append(many, fmt.Sprintf("%036d", n))
	}
	k, member, guest := c.Stranger(), as("groups", many), as("groups", append(many, "guests"))
	for range 2 {
		k.Do("POST", "/t/orders", "x", member...).Want(200)
		k.Do("POST", "/t/orders", "x", guest...).Want(403)
		k.Get("/t/orders?from=earliest", member...).Want(200)
		k.Get("/t/orders?from=earliest", guest...).Want(403)
	}
	k.Get("/t/orders?from=earliest", as("hasgroups", true)...).Want(401)

	const instance = "/consumers/app/instances/one/subscription"
	k.Do("POST", "/consumers/app", `{"name":"one"}`, append(member, "Content-Type", "application/vnd.kafka.v2+json")...).Want(200)
	k.Get(instance, member...).Want(200)
	k.Get(instance, guest...).Want(404, "groups have changed")
}

// TestUnknownGroupsOverHTTP checks that a group's deny ACL applies to tokens that may be its members', and no others.
func TestUnknownGroupsOverHTTP(t *testing.T) {
	t.Parallel()
	for _, claim := range []string{"groups", ""} {
		i := newIssuer(t)
		c, _ := twoListeners(t, i, new(webtest.WallClock), map[string]string{"millrace.http.listener.name": "web",
			"sasl.oauthbearer.groups.claim.name": claim, "sasl.oauthbearer.groups.claim.exempt": "client_id=billing"})
		as := func(claim string, value any) []string {
			now := time.Now().Unix()
			claims := map[string]any{"iss": "tests", "aud": "millrace", "sub": "bob", "iat": now, "exp": now + 3600, claim: value}
			token, err := jwt.Signed(i.signer).Claims(claims).Serialize()
			must(t, err)
			return bearer(token)
		}
		c.Topic("salaries", 1)
		c.Topic("news", 1)
		for _, acls := range []*kadm.ACLBuilder{
			kadm.NewACLs().Allow("User:*").Topics("salaries", "news"),
			kadm.NewACLs().Deny("Group:guests").Topics("salaries", "subject:news-key"),
		} {
			_, err := c.Kadm().CreateACLs(t.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
			must(t, err)
		}
		k, unknown, withEmptyClaim := c.Stranger(), as("client_id", "cli"), 200
		if claim == "" {
			withEmptyClaim = 403
		}
		k.Get("/t/salaries", as("client_id", "billing")...).Want(200)
		k.Get("/t/salaries", as("groups", []string{})...).Want(withEmptyClaim)
		k.Get("/t/salaries", unknown...).Want(403)
		k.Get("/t/news", unknown...).Want(200)
		k.Get("/subjects/news-key/versions", unknown...).Want(403)
		k.Get("/subjects/news-value/versions", unknown...).Want(404)
	}
}
