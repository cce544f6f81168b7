package applycmd

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/client/apply"
	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// remoteRegistry is an apply.Registry over HTTP. It connects at its first use, since only the ledger shows whether files without
// schemas have had some.
type remoteRegistry struct {
	session *cli.Session
	// connecting guards client and failure, since requests are concurrent.
	connecting sync.Mutex
	client     *registryclient.Client
	failure    error
}

func (r *remoteRegistry) connect(ctx context.Context) error {
	r.connecting.Lock()
	defer r.connecting.Unlock()
	if r.client == nil && r.failure == nil {
		r.client, r.failure = registryclient.Connect(ctx, r.session)
	}
	return r.failure
}

func (r *remoteRegistry) close() {
	if r.client != nil {
		r.client.Close()
	}
}

func (r *remoteRegistry) do(ctx context.Context, method, path string, body, into any) error {
	if err := r.connect(ctx); err != nil {
		return errors.New(err.Error()) // not wrapped: a 404 from connecting does not mean that a subject is missing
	}
	return r.client.Do(ctx, method, path, body, into)
}

func (r *remoteRegistry) Latest(ctx context.Context, subject string) (int32, error) {
	var numbers []int32
	err := r.do(ctx, http.MethodGet, "/subjects/"+registryclient.Segment(subject)+"/versions", nil, &numbers)
	if registryclient.NotFound(err) {
		return 0, nil
	}
	return slices.Max(append(numbers, 0)), err
}

func body(s apply.Schema) registryclient.Schema {
	return registryclient.Schema{Type: schema.Type(s.Type), Text: s.Text, References: s.References}
}

func (r *remoteRegistry) Lookup(ctx context.Context, subject string, s apply.Schema) (int32, error) {
	var found registryclient.Schema
	err := r.do(ctx, http.MethodPost, "/subjects/"+registryclient.Segment(subject), body(s), &found)
	if registryclient.NotFound(err) {
		return 0, nil
	}
	if _, name := schemas.Split(found.Subject); found.Subject != subject && name == subject { // a subject of another context
		return 0, err
	}
	return found.Version, err
}

func (r *remoteRegistry) Check(ctx context.Context, subject string, s apply.Schema) ([]string, error) {
	var said struct {
		Compatible bool `json:"is_compatible"`
		Messages   []string
	}
	err := r.do(ctx, http.MethodPost, "/compatibility/subjects/"+registryclient.Segment(subject)+"/versions?verbose=true", body(s), &said)
	switch {
	case registryclient.NotFound(err) || said.Compatible:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return append([]string{"it is not compatible"}, said.Messages...), nil
}

func (r *remoteRegistry) Register(ctx context.Context, subject string, s apply.Schema) error {
	return r.do(ctx, http.MethodPost, "/subjects/"+registryclient.Segment(subject)+"/versions", body(s), nil)
}

func configPath(subject string) string {
	if subject == "" {
		return "/config"
	}
	return "/config/" + registryclient.Segment(subject)
}

func (r *remoteRegistry) Compatibility(ctx context.Context, subject string) (string, error) {
	var config schemas.Config
	err := r.do(ctx, http.MethodGet, configPath(subject), nil, &config)
	if registryclient.NotFound(err) {
		return "", nil
	}
	return string(config.Level), err
}

func (r *remoteRegistry) SetCompatibility(ctx context.Context, subject, level string) error {
	if level == "" {
		err := r.do(ctx, http.MethodDelete, configPath(subject), nil, nil)
		if registryclient.NotFound(err) {
			return nil
		}
		return err
	}
	return r.do(ctx, http.MethodPut, configPath(subject), map[string]string{"compatibility": level}, nil)
}
