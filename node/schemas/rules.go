package schemas

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	migrationRules = "migrationRules"
	maxRuleName    = 64
)

// rule is one rule of a rule set.
type rule struct {
	migration bool
	fields    map[string]any
}

func (r rule) text(field string) string {
	s, _ := r.fields[field].(string)
	return s
}

func (r rule) kind() string { return cmp.Or(r.text("kind"), "TRANSFORM") }
func (r rule) mode() string { return cmp.Or(r.text("mode"), "WRITEREAD") }

// rules returns the rules of a rule set, in the order on which GUIDs depend.
func (d Document) rules() (all []rule) {
	object := d.object()
	for _, phase := range []string{migrationRules, "domainRules", "encodingRules"} {
		list, _ := object[phase].([]any)
		for _, item := range list {
			fields, _ := item.(map[string]any)
			all = append(all, rule{phase == migrationRules, fields})
		}
	}
	return all
}

// HasRuleType reports whether a rule set has a rule of a type.
func (d Document) HasRuleType(name string) bool {
	return slices.ContainsFunc(d.rules(), func(r rule) bool { return r.text("type") == name })
}

// checkRules refuses a rule set that clients cannot execute.
func (d Document) checkRules() error {
	seen := map[string]bool{}
	for _, r := range d.rules() {
		name, defect := r.text("name"), r.defect()
		if seen[name] {
			defect = "has the name of an earlier rule"
		}
		if defect != "" {
			return refuse(InvalidRuleSet, "Invalid rule set: the rule %.100q %s.", name, defect)
		}
		seen[name] = true
	}
	return nil
}

func (r rule) defect() string {
	modes := []string{"WRITEREAD", "WRITE", "READ"}
	if r.migration {
		modes = []string{"UPDOWN", "UPGRADE", "DOWNGRADE"}
	}
	switch {
	case !validRuleName(r.text("name")):
		return fmt.Sprintf("needs a name of up to %d letters, digits, _ and - that begins with a letter or _", maxRuleName)
	case r.fields["type"] == nil:
		return "has no type"
	case r.kind() != "TRANSFORM" && r.kind() != "CONDITION":
		return "needs the kind TRANSFORM or CONDITION"
	case !slices.Contains(modes, r.mode()):
		return "needs one of the modes " + strings.Join(modes, ", ")
	case r.mode() != modes[0] && strings.Contains(r.text("onSuccess")+r.text("onFailure"), ","):
		return "has two actions, which needs the mode " + modes[0]
	}
	return ""
}

func validRuleName(name string) bool {
	for i, c := range name {
		valid := unicode.IsLetter(c) || c == '_' || (i > 0 && (unicode.IsDigit(c) || c == '-'))
		if !valid {
			return false
		}
	}
	return name != "" && utf8.RuneCountInString(name) <= maxRuleName
}
