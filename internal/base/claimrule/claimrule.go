// Package claimrule parses and evaluates requirements on the claims of a token (docs/sso.md#required-claims):
//
//	rule        = alternative { "or" alternative }
//	alternative = condition { "and" condition }
//	condition   = NAME [ ( "=" | "?=" ) VALUE { "," VALUE } ]
package claimrule

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Rule is a list of alternatives, each a list of conditions. The zero value admits every token.
type Rule struct {
	text         string
	alternatives [][]condition
}

type condition struct {
	claim string
	// values is empty if the claim only has to be present.
	values []string
	// optional admits a token without the claim.
	optional bool
}

// Operators and wildcards of other languages need quotes, so that they are refused instead of compared as text.
const (
	namePattern  = `[^\s"',;=?!&()*<>|]+`
	valuePattern = `(?:"[^"]+"|[^\s"',;=!&()*\[\]]+)`
)

// Parse reads a rule. An empty text requires nothing.
func Parse(text string) (Rule, error) {
	rest := strings.TrimSpace(text)
	if rest == "" {
		return Rule{}, nil
	}
	value := regexp.MustCompile(valuePattern)
	next := regexp.MustCompile(
		`^(` + namePattern + `)(?:(\??=)(` + valuePattern + `(?:,\s*` + valuePattern + `)*))?(?:$|\s+(and|or)\s+)`)
	r := Rule{text: rest}
	var all []condition
	for rest != "" {
		m := next.FindStringSubmatch(rest)
		if m == nil {
			return Rule{}, fmt.Errorf(`cannot read %.60q: write NAME, NAME=VALUE,VALUE or NAME?=VALUE, joined by "and" `+
				`or "or", and put a value with spaces or punctuation in double quotes`, rest)
		}
		c := condition{claim: m[1], optional: m[2] == "?="}
		for _, v := range value.FindAllString(m[3], -1) {
			c.values = append(c.values, strings.Trim(v, `"`))
		}
		all = append(all, c)
		if m[4] != "and" {
			r.alternatives, all = append(r.alternatives, all), nil
		}
		rest = rest[len(m[0]):]
	}
	return r, nil
}

// String returns the rule as it was written, or "" if it requires nothing.
func (r Rule) String() string { return r.text }

// Check returns an error unless a token meets an alternative. find returns a claim's decoded JSON, or nil. The error
// may reach the client, so it names claims but no required values.
func (r Rule) Check(find func(claim string) any) error {
	var reasons []string
	for _, all := range r.alternatives {
		i := slices.IndexFunc(all, func(c condition) bool { return !c.holds(find(c.claim)) })
		if i < 0 {
			return nil
		}
		reason := all[i].claim + " has no permitted value"
		if find(all[i].claim) == nil {
			reason = all[i].claim + " is missing"
		}
		reasons = append(reasons, reason)
	}
	if reasons == nil {
		return nil
	}
	return fmt.Errorf("the token lacks the required claims: %s", strings.Join(slices.Compact(reasons), "; "))
}

func (c condition) holds(claim any) bool {
	if claim == nil {
		return c.optional
	}
	if list, ok := claim.([]any); ok {
		return slices.ContainsFunc(list, c.permits)
	}
	return c.permits(claim)
}

// permits compares a claim, or one element of a list.
func (c condition) permits(value any) bool {
	var text string
	switch value := value.(type) {
	case string:
		text = value
	case bool:
		text = strconv.FormatBool(value)
	case float64:
		if value <= -(1<<53) || value >= 1<<53 { // decoding may have rounded it to another ID
			return len(c.values) == 0
		}
		text = strconv.FormatFloat(value, 'f', -1, 64)
	case map[string]any:
		return len(c.values) == 0 && len(value) > 0
	}
	switch {
	case len(c.values) == 0:
		return text != "" && text != "false"
	case c.claim == "scope" || c.claim == "scp": // RFC 8693 separates scopes by spaces
		return slices.ContainsFunc(strings.Split(text, " "), func(s string) bool { return slices.Contains(c.values, s) })
	}
	return slices.Contains(c.values, text)
}
