package schemacmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/system/parallel"
)

// importer carries out a plan. A dry run is its first step, so both give the same result.
type importer struct {
	source *sourceState
	target *registryclient.Client
	plan   importPlan
	done   atomic.Int64
	result imported

	reuseIDs bool

	mu sync.Mutex
	// refused has the reason for each change that cannot be made, by the change's name.
	refused map[string]string
}

func configName(scope string) string { return "the config of " + cmp.Or(scope, "the registry") }

func (m *importer) run(ctx context.Context, s *cli.Session, before modes) error {
	if err := m.predict(ctx); registryclient.Unsupported(err) {
		s.Note("the registry at %s has no dry run, so its refusals are not known in advance", m.target.URL)
	} else if err != nil {
		return err
	}
	if !m.result.DryRun {
		progress := cli.Progress{Noun: "version", Done: &m.done}
		progress.SetGoal(int64(len(slices.Concat(m.plan.add...))), 0)
		defer s.ShowProgress(progress)()
		// The ids come first, so that they are not given out after an interrupted import.
		if err := m.reserveIDs(ctx); registryclient.Unsupported(err) {
			s.Note("the registry at %s cannot reserve ids, so new schemas may get those that are not imported", m.target.URL)
		} else if err != nil {
			return err
		}
		if len(m.plan.add)+len(m.plan.remove)+len(m.plan.configs) > 0 || m.result.Mode != before[""] {
			if err := before.whileImporting(ctx, m.target, m.result.Mode, func() error { return m.apply(ctx) }); err != nil {
				return err
			}
		}
		if err := m.verify(ctx); err != nil {
			return err
		}
	}
	added, deleted, configs := m.plan.names()
	m.result.Added, m.result.Deleted, m.result.Configs = m.countAccepted(added), m.countAccepted(deleted), m.countAccepted(configs)
	for _, name := range slices.Sorted(maps.Keys(m.refused)) {
		m.result.Problems = append(m.result.Problems, name+": "+m.refused[name])
	}
	m.result.Verified = !m.result.DryRun && len(m.result.Problems) == 0
	return nil
}

// names returns the names of the plan's changes.
func (p *importPlan) names() (added, deleted, configs []string) {
	for _, v := range slices.Concat(p.add...) {
		added = append(added, keyOf(v).String())
	}
	for _, v := range p.remove {
		deleted = append(deleted, keyOf(v).String())
	}
	for scope := range p.configs {
		configs = append(configs, configName(scope))
	}
	return added, deleted, configs
}

func (m *importer) isRefused(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.refused[name] != ""
}

func (m *importer) countAccepted(names []string) int {
	return len(slices.DeleteFunc(names, m.isRefused))
}

// refuse keeps the first reason.
func (m *importer) refuse(name, reason string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused[name] = cmp.Or(m.refused[name], reason)
}

// attempt makes a request for a change that has not been refused, and records a rejection of its content. Other errors end the import.
func (m *importer) attempt(name string, request func() error) error {
	if m.isRefused(name) {
		return nil
	}
	err := request()
	switch registryclient.Status(err) {
	case http.StatusUnprocessableEntity, http.StatusConflict, http.StatusRequestEntityTooLarge:
		m.refuse(name, err.Error())
		return nil
	}
	return err
}

// predict finds the changes that the target will refuse.
func (m *importer) predict(ctx context.Context) error {
	m.predictFromPlan(ctx)
	dryRun := func(name, kind, scope string, body any) error {
		return m.attempt(name, func() error {
			path := fmt.Sprintf("/millrace/schemas/dry-run/%s?subject=%s&reuseDeletedId=%t", kind, url.QueryEscape(scope), m.reuseIDs)
			return m.target.Do(ctx, http.MethodPost, path, body, nil)
		})
	}
	err := parallel.Each(slices.Concat(m.plan.add...), func(v registryclient.Schema) error {
		return dryRun(keyOf(v).String(), "version", v.Subject, v)
	})
	if err != nil {
		return err
	}
	return parallel.Each(slices.Collect(maps.Keys(m.plan.configs)), func(scope string) error {
		return dryRun(configName(scope), "config", scope, m.plan.configs[scope])
	})
}

// predictFromPlan finds the refusals that depend on other changes, which the target's dry run does not see.
func (m *importer) predictFromPlan(ctx context.Context) {
	first := map[contextID]registryclient.Schema{}
	for _, v := range slices.Concat(m.plan.add...) {
		other, taken := first[idOf(v)]
		if !taken {
			first[idOf(v)] = v
		} else if !m.plan.source.same(ctx, v, m.plan.source, other) {
			m.refuse(keyOf(v).String(), fmt.Sprintf("the source has given its id %d to another schema too, %v", v.ID, keyOf(other)))
		}
	}
	for key, v := range m.plan.target {
		for _, referenced := range referencesOf(v) {
			if !v.Deleted && !m.plan.source[key].Deleted && m.plan.source[referenced].Deleted && !m.plan.target[referenced].Deleted {
				m.refuse(referenced.String(), fmt.Sprintf("it cannot be deleted, because %v refers to it", key))
			}
		}
	}
}

func (m *importer) reserveIDs(ctx context.Context) error {
	for scope, id := range m.source.highest {
		path := fmt.Sprintf("/millrace/schemas/reserve?highestId=%d&subject=%s", id, url.QueryEscape(scope))
		if err := m.target.Do(ctx, http.MethodPost, path, nil, nil); err != nil {
			return err
		}
	}
	return nil
}

func (m *importer) apply(ctx context.Context) error {
	// Deletions come before the new versions, which may refer to deleted ones.
	for _, v := range m.plan.remove {
		if err := m.attempt(keyOf(v).String(), func() error { return m.softDelete(ctx, v) }); err != nil {
			return err
		}
	}
	for _, versions := range m.plan.add {
		err := parallel.Each(versions, func(v registryclient.Schema) error {
			defer m.done.Add(1)
			return m.attempt(keyOf(v).String(), func() error { return m.add(ctx, v) })
		})
		if err != nil {
			return err
		}
	}
	// Configs come last, since aliases would change what a registration stores.
	return parallel.Each(slices.Collect(maps.Keys(m.plan.configs)), func(scope string) error {
		return m.attempt(configName(scope), func() error { return putConfig(ctx, m.target, scope, m.plan.configs[scope]) })
	})
}

// add registers a version. A soft-deleted one is deleted at once: that is refused when a referrer has been imported.
func (m *importer) add(ctx context.Context, v registryclient.Schema) error {
	body := v
	body.Subject, body.Deleted = "", false
	path := fmt.Sprintf("/subjects/%s/versions?reuseDeletedId=%t", registryclient.Segment(v.Subject), m.reuseIDs)
	err := m.target.Do(ctx, http.MethodPost, path, body, nil)
	if err == nil && v.Deleted {
		err = m.softDelete(ctx, v)
	}
	return err
}

func (m *importer) softDelete(ctx context.Context, v registryclient.Schema) error {
	return m.target.Do(ctx, http.MethodDelete, registryclient.VersionPath(v.Subject, v.Version), nil, nil)
}

// verify reads the target again, and records whatever another import would still have to change.
func (m *importer) verify(ctx context.Context) error {
	left, err := planImport(ctx, m.source, m.target)
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(left.names()) {
		m.refuse(name, "it differs from the source after the import")
	}
	m.result.Problems = append(m.result.Problems, left.conflicts...)
	return nil
}
