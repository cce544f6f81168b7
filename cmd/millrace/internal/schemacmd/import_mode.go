package schemacmd

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/system/parallel"
	"millrace/node/schemas"
)

// modes holds the scopes that have a mode of their own. The whole registry, "", always has.
type modes map[string]schemas.Mode

func readModes(ctx context.Context, r *registryclient.Client, scopes []string) (modes, error) {
	var mu sync.Mutex
	found := modes{}
	return found, parallel.Each(scopes, func(scope string) error {
		var said struct{ Mode schemas.Mode }
		err := r.Get(ctx, scoped("/mode", scope)+"?defaultToGlobal=false", &said)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			found[scope] = said.Mode
		} else if scope != "" && registryclient.NotFound(err) {
			return nil
		}
		return err
	})
}

func setMode(ctx context.Context, r *registryclient.Client, scope string, mode schemas.Mode) error {
	return r.Do(ctx, http.MethodPut, scoped("/mode", scope)+"?force=true", map[string]schemas.Mode{"mode": mode}, nil)
}

// finalMode is the mode after an import. A previous IMPORT may be left from one that was killed, so it is not kept.
func finalMode(previous schemas.Mode) schemas.Mode {
	if previous == schemas.Import {
		return schemas.ReadWrite
	}
	return previous
}

// whileImporting calls fn with all scopes in the mode IMPORT, in which no client can take an id. Afterwards the whole registry has
// the mode last, and the other scopes their own again, also after a failure or an interrupt.
func (m modes) whileImporting(ctx context.Context, r *registryclient.Client, last schemas.Mode, fn func() error) (err error) {
	var changed []string
	for _, scope := range slices.Sorted(maps.Keys(m)) {
		// An interrupt must not cut this request off, or it could take effect after the one that restores the mode.
		err = setMode(context.WithoutCancel(ctx), r, scope, schemas.Import)
		if registryclient.Status(err)/100 != 4 {
			changed = append(changed, scope)
		}
		if err != nil {
			break
		}
	}
	if err == nil {
		err = fn()
	}
	for _, scope := range slices.Backward(changed) {
		mode := finalMode(m[scope])
		if scope == "" {
			mode = last
		}
		if failed := setMode(context.WithoutCancel(ctx), r, scope, mode); failed != nil {
			return &cli.Failure{Exit: cli.ExitFailed, Message: fmt.Sprintf("the registry may still be in the mode IMPORT: %v", failed),
				Hint: "repeat the command, with --mode " + string(last)}
		}
	}
	return err
}
