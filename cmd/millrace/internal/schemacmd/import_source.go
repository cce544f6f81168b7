package schemacmd

import (
	"context"
	"fmt"
	"net/url"
	"sync"

	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/system/parallel"
	"millrace/node/schemas"
)

// sourceState is what an import copies. It is read once, so that the result can be verified while the source changes.
type sourceState struct {
	versions contents
	configs  map[string]schemas.Config
	// highest has the highest id of each context, including permanently deleted ones if the source reports them.
	highest map[string]int32
}

func readSource(ctx context.Context, r *registryclient.Client) (_ *sourceState, err error) {
	s := &sourceState{highest: map[string]int32{}}
	if s.versions, err = readContents(ctx, r, true); err != nil {
		return nil, err
	}
	scopes := scopesOf(s.versions.sorted())
	for _, v := range s.versions {
		scope := schemas.Qualify(schemas.ContextOf(v.Subject), "")
		s.highest[scope] = max(s.highest[scope], v.ID)
	}
	for scope, id := range s.highest {
		var said struct{ MaxID int32 }
		err := r.Get(ctx, fmt.Sprintf("/schemas/ids/%d?fetchMaxId=true&subject=%s", id, url.QueryEscape(scope)), &said)
		if err != nil && !registryclient.Unsupported(err) {
			return nil, err
		}
		s.highest[scope] = max(id, said.MaxID)
	}
	if s.configs, err = readConfigs(ctx, r, scopes); err != nil {
		return nil, err
	}
	// Confluent reports a default for the global context. It matters only to other contexts that would otherwise inherit another config.
	if global := s.configs[schemas.GlobalScope]; global == (schemas.Config{Level: schemas.Backward}) {
		if _, hasDefault := s.highest[""]; s.configs[""] == global || (hasDefault && len(s.highest) == 1) {
			delete(s.configs, schemas.GlobalScope)
		}
	}
	return s, nil
}

// readConfigs returns the configs of the scopes that have their own, and the one in effect for the whole registry.
func readConfigs(ctx context.Context, r *registryclient.Client, scopes []string) (map[string]schemas.Config, error) {
	var mu sync.Mutex
	configs := map[string]schemas.Config{}
	return configs, parallel.Each(scopes, func(scope string) error {
		var c schemas.Config
		err := r.Get(ctx, fmt.Sprintf("%s?defaultToGlobal=%t", scoped("/config", scope), scope == ""), &c)
		if err != nil && !registryclient.Unsupported(err) {
			return err
		}
		if _, name := schemas.Split(scope); name == "" {
			c.Alias = "" // Confluent stores it, but never uses it
		}
		if c != (schemas.Config{}) {
			mu.Lock()
			defer mu.Unlock()
			configs[scope] = c
		}
		return nil
	})
}
