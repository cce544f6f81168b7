package startapply

import (
	"context"
	"errors"
	"net/http"

	"millrace/internal/client/apply"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/node/access"
	"millrace/node/schemas"
)

// localRegistry is the apply.Registry of a broker in this process, which need not serve it over HTTP. It authorizes everything,
// and audits changes.
type localRegistry struct {
	service *registry.Service
	audit   func(to access.Operation, on access.Resource, name, change string)
}

func (localRegistry) Allowed(access.Operation, access.Resource, string) bool   { return true }
func (localRegistry) Authorize(access.Operation, access.Resource, string) bool { return true }
func (localRegistry) Denied(access.Operation, access.Resource, string) bool    { return false }

func (r localRegistry) AuditChange(to access.Operation, on access.Resource, name, change string) {
	r.audit(to, on, name, change)
}

func registration(s apply.Schema) registry.Registration {
	return registry.Registration{Type: schema.Type(s.Type), Text: s.Text, References: s.References}
}

func unlessMissing(err error) error {
	if e, ok := errors.AsType[*registry.Error](err); ok && e.Status == http.StatusNotFound {
		return nil
	}
	return err
}

func (r localRegistry) Lookup(ctx context.Context, subject string, s apply.Schema) (int32, error) {
	found, err := r.service.Lookup(ctx, r, subject, registration(s), false)
	return found.Version, unlessMissing(err)
}

func (r localRegistry) Latest(ctx context.Context, subject string) (int32, error) {
	found, err := r.service.Version(ctx, r, subject, registry.Latest)
	return found.Version, unlessMissing(err)
}

func (r localRegistry) Check(ctx context.Context, subject string, s apply.Schema) ([]string, error) {
	return r.service.Check(ctx, r, subject, 0, registration(s), true)
}

func (r localRegistry) Register(ctx context.Context, subject string, s apply.Schema) error {
	_, err := r.service.Register(ctx, r, subject, registration(s))
	return err
}

func (r localRegistry) Compatibility(ctx context.Context, subject string) (string, error) {
	config, err := r.service.Config(ctx, r, subject, false)
	return string(config.Level), unlessMissing(err)
}

func (r localRegistry) SetCompatibility(ctx context.Context, subject, level string) error {
	if level == "" {
		_, _, err := r.service.DeleteConfig(ctx, r, subject)
		return unlessMissing(err)
	}
	return r.service.SetConfig(ctx, r, subject, schemas.Config{Level: schemas.Level(level)})
}
