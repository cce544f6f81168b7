package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// namedLifts limits the warnings of one change. The prefix `dlq.` takes the dead letters of every namespace.
const namedLifts = 5

// lift is a limit of a namespace that does not apply to the topics which another one takes from it, and whose own
// limit, 0 if absent, is weaker.
type lift struct {
	outer, inner string
	limit        int
	own          int64
}

// LiftWarnings says which limits stop applying to topics when the namespaces change, because a more specific namespace
// with weaker limits takes them. The maps and the result are by prefix. A warning belongs to a namespace that changes.
func LiftWarnings(before, after map[string]adminapi.Namespace) map[string][]string {
	known := map[lift]bool{}
	for _, pair := range nestedPairs(before) {
		for _, l := range pair.lifts() {
			known[l] = true
		}
	}
	warnings := map[string][]string{}
	for _, pair := range nestedPairs(after) {
		added := slices.DeleteFunc(pair.lifts(), func(l lift) bool { return known[l] })
		if len(added) > 0 {
			prefix := pair.changed(before, after)
			warnings[prefix] = append(warnings[prefix], pair.describe(added))
		}
	}
	for prefix, all := range warnings {
		if more := len(all) - namedLifts; more > 0 {
			warnings[prefix] = append(all[:namedLifts], "it also lifts limits in "+human.Count(more, "further case"))
		}
	}
	return warnings
}

// nestedPair is a namespace, and another that takes the topics with a prefix from it.
type nestedPair struct {
	outer, inner adminapi.Namespace
	topics       string
}

func nestedPairs(byPrefix map[string]adminapi.Namespace) (pairs []nestedPair) {
	others := maps.Clone(byPrefix)
	for _, prefix := range slices.Sorted(maps.Keys(byPrefix)) {
		n := byPrefix[prefix]
		delete(others, prefix)
		if outer := NamespaceOf(others, prefix); outer.Prefix != "" {
			pairs = append(pairs, nestedPair{outer, n, prefix})
		}
		others[prefix] = n
		// A prefix of all its dead letter topics takes those, although it does not extend the namespace's prefix.
		letters := defaultLetterPrefix + prefix
		taker := NamespaceOf(byPrefix, letters)
		if taker.Prefix != prefix && taker.Prefix != letters {
			pairs = append(pairs, nestedPair{n, taker, letters})
		}
	}
	return pairs
}

func (p *nestedPair) lifts() (all []lift) {
	for i, l := range NamespaceLimits {
		outer, own := *l.Of(&p.outer), *l.Of(&p.inner)
		weaker := own == 0 || own > outer
		if l.Key == "minReplicas" {
			weaker = own < outer
		}
		if outer != 0 && weaker {
			all = append(all, lift{p.outer.Prefix, p.inner.Prefix, i, own})
		}
	}
	return all
}

// changed returns the prefix of the namespace whose change has lifted a limit. If both are as before, that is the
// deletion of one between them.
func (p *nestedPair) changed(before, after map[string]adminapi.Namespace) string {
	switch {
	case before[p.inner.Prefix] != p.inner:
		return p.inner.Prefix
	case before[p.outer.Prefix] != p.outer:
		return p.outer.Prefix
	}
	deleted := maps.Clone(before)
	maps.DeleteFunc(deleted, func(prefix string, _ adminapi.Namespace) bool { return after[prefix].Prefix != "" })
	return NamespaceOf(deleted, p.topics).Prefix
}

func (p *nestedPair) describe(lifts []lift) string {
	var limits []string
	for _, lifted := range lifts {
		l, own := NamespaceLimits[lifted.limit], NoLimit
		if lifted.own != 0 {
			own = l.Format(lifted.own)
		}
		limits = append(limits, fmt.Sprintf("%s %s becomes %s", l.Flag, l.Format(*l.Of(&p.outer)), own))
	}
	return fmt.Sprintf("namespace %s lifts limits of %v for the topics %s*, since only one namespace applies to a "+
		"topic: %s", p.inner.Prefix, p.outer, p.topics, strings.Join(limits, ", "))
}
