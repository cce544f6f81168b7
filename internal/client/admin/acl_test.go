package admin

import (
	"strings"
	"testing"

	"millrace/node/access"
)

// TestEntriesOfActions checks the ACLs that command-line actions expand to.
func TestEntriesOfActions(t *testing.T) {
	for _, c := range []struct {
		words string
		allow bool
		o     ACLRequest
		want  string
	}{
		{"bob consume orders", true, ACLRequest{Group: "app"}, "bob may READ topic orders|bob may DESCRIBE topic orders|bob may READ group app"},
		{"bob consume orders", false, ACLRequest{}, "bob may not READ topic orders"},
		{"bob produce logs-*", true, ACLRequest{Create: true, TransactionalID: "t*"}, "bob may WRITE topics with prefix logs-|bob may DESCRIBE topics with prefix logs-|" +
			"bob may CREATE topics with prefix logs-|bob may WRITE transactional ids with prefix t|bob may DESCRIBE transactional ids with prefix t"},
		{"* Describe_Configs *", true, ACLRequest{}, "everybody may DESCRIBE_CONFIGS all topics"},
		{"Group:eng alter cluster", true, ACLRequest{Host: "10.0.0.0/8"}, "Group:eng may ALTER the cluster from 10.0.0.0/8"},
		{"a:b read group:x:y*", true, ACLRequest{Literal: true}, "a:b may READ group x:y*"},
		{"bob read", true, ACLRequest{}, "name is missing"},
		{"bob read group:", true, ACLRequest{}, "name is missing"},
		{"bob write orders", true, ACLRequest{Group: "app"}, "--group requires consume"},
		{"bob eat orders", true, ACLRequest{}, `unknown operation "eat"`},
		{"bob read orders", true, ACLRequest{Host: "localhost"}, "never match"},
	} {
		words := append(strings.Fields(c.words), "")
		if c.o.Host == "" {
			c.o.Host = access.Anywhere
		}
		all, err := c.o.Entries(words[0], words[1], words[2], c.allow)
		var got []string
		for i := range all {
			got = append(got, DescribeACL(&all[i]))
		}
		if said := strings.Join(got, "|"); (err == nil && said != c.want) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %s, %v; want %s", c.words, said, err, c.want)
		}
	}
}

// TestPatterns checks that patterns round-trip.
func TestPatterns(t *testing.T) {
	for _, text := range []string{"topic:orders", "topic:logs-*", "topic:*", "group:a:b", "transactional-id:x", "user:bob", "cluster"} {
		if p, err := parsePattern(text, false); err != nil || p.String() != text {
			t.Errorf("%s: %v, %v", text, p, err)
		}
	}
}
