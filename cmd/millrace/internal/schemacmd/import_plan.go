package schemacmd

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"millrace/cmd/millrace/internal/registryclient"
	"millrace/node/schemas"
)

// importPlan is what the target registry lacks.
type importPlan struct {
	source, target contents
	// add are the versions to register, by the depth of their references.
	add [][]registryclient.Schema
	// remove are the versions that the source has soft-deleted since an earlier import, referrers first.
	remove []registryclient.Schema
	// configs are the settings that differ, by scope.
	configs map[string]schemas.Config
	// conflicts are ids and versions that mean something else in the target.
	conflicts []string
}

func planImport(ctx context.Context, source, target *registryclient.Client) (p importPlan, err error) {
	if p.source, err = readContents(ctx, source, true); err != nil {
		return p, err
	}
	if p.target, err = readContents(ctx, target, true); err != nil {
		return p, err
	}
	type contextID struct {
		context string
		id      int32
	}
	byID := map[contextID]registryclient.Schema{}
	for _, v := range p.target {
		byID[contextID{schemas.ContextOf(v.Subject), v.ID}] = v
	}
	depths := map[versionKey]int{}
	for _, v := range p.source.sorted() {
		present, exists := p.target[keyOf(v)]
		other, taken := byID[contextID{schemas.ContextOf(v.Subject), v.ID}]
		switch depth := p.source.depth(v, depths); {
		case exists && present.ID != v.ID:
			p.conflicts = append(p.conflicts, fmt.Sprintf("%v has id %d in the source, and %d here", keyOf(v), v.ID, present.ID))
		case taken && !p.same(ctx, v, other):
			p.conflicts = append(p.conflicts, fmt.Sprintf("id %d of %v belongs to another schema here, %v", v.ID, keyOf(v), keyOf(other)))
		case !exists || present.Deleted && !v.Deleted:
			for len(p.add) <= depth {
				p.add = append(p.add, nil)
			}
			p.add[depth] = append(p.add[depth], v)
		case v.Deleted && !present.Deleted:
			p.remove = append(p.remove, v)
		}
	}
	slices.SortStableFunc(p.remove, func(a, b registryclient.Schema) int { return depths[keyOf(b)] - depths[keyOf(a)] })
	p.configs, err = differingConfigs(ctx, source, target, scopesOf(p.source.sorted()))
	return p, err
}

// depth returns the length of the longest chain of references from a version. known also ends a cycle.
func (c contents) depth(v registryclient.Schema, known map[versionKey]int) int {
	if _, ok := known[keyOf(v)]; !ok {
		known[keyOf(v)] = 0
		for _, r := range v.References {
			if imported, ok := c[versionKey{schemas.Within(schemas.ContextOf(v.Subject), r.Subject), r.Version}]; ok {
				known[keyOf(v)] = max(c.depth(imported, known)+1, known[keyOf(v)])
			}
		}
	}
	return known[keyOf(v)]
}

// same reports whether a schema of the source is one of the target, which may have stored another spelling of it.
func (p *importPlan) same(ctx context.Context, v, other registryclient.Schema) bool {
	if v.Format() != other.Format() || !maps.Equal(referencesOf(v), referencesOf(other)) {
		return false
	}
	if v.Text == other.Text {
		return true
	}
	a, aErr := registryclient.Parse(ctx, p.source, v)
	b, bErr := registryclient.Parse(ctx, p.target, other)
	return aErr == nil && bErr == nil && a.Identity() == b.Identity()
}

func referencesOf(v registryclient.Schema) map[string]versionKey {
	all := map[string]versionKey{}
	for _, r := range v.References {
		all[r.Name] = versionKey{schemas.Within(schemas.ContextOf(v.Subject), r.Subject), r.Version}
	}
	return all
}

// scopesOf returns the subjects of the versions, their contexts, and "" for the whole registry.
func scopesOf(versions []registryclient.Schema) []string {
	scopes := []string{""}
	for _, v := range versions {
		scopes = append(scopes, v.Subject, schemas.Qualify(schemas.ContextOf(v.Subject), ""))
	}
	slices.Sort(scopes)
	return slices.Compact(scopes)
}

// differingConfigs returns the source's own settings of those scopes for which the target has others.
func differingConfigs(ctx context.Context, source, target *registryclient.Client, scopes []string) (map[string]schemas.Config, error) {
	var mu sync.Mutex
	configs := map[string]schemas.Config{}
	return configs, each(scopes, func(scope string) error {
		var wanted, present schemas.Config
		if err := source.Get(ctx, scoped("/config", scope), &wanted); unsupported(err) || err == nil && wanted == (schemas.Config{}) {
			return nil
		} else if err != nil {
			return err
		}
		if err := target.Get(ctx, scoped("/config", scope), &present); err != nil && !unsupported(err) {
			return err
		}
		if !reflect.DeepEqual(wanted, present) {
			mu.Lock()
			defer mu.Unlock()
			configs[scope] = wanted
		}
		return nil
	})
}
