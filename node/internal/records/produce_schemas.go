package records

import (
	"millrace/net/wire"
	"millrace/node/internal/schemalog"
	"millrace/partition/batch"
)

// registryUnavailable is the error of a batch whose schema cannot be looked up now. The records may be valid, so it is one that
// every client retries.
const registryUnavailable = wire.ErrNotEnoughReplicas

// validate validates a batch, and its records' schemas unless schemas is nil. A schema is reported as unknown only by the latest
// image of the registry.
func (p *produceRun) validate(schemas *schemalog.Validator, records []byte, o batch.Options) (batch.Info, error) {
	validators := p.service.validators
	if schemas == nil {
		return validators.validate(p.req.Closing, &p.req.Waited, records, o)
	}
	attempt := validators.validate
	if schemas.Decodes() {
		attempt = validators.compute
	}
	o.Check = schemas.Begin(p.req)
	info, err := attempt(p.req.Closing, &p.req.Waited, records, o)
	if err != nil && schemas.Stale() {
		began := p.req.BeginWait()
		o.Check, err = schemas.Refresh()
		p.req.EndWait(began)
		if err != nil {
			return batch.Info{}, &batch.Error{Code: batch.Code(registryUnavailable), Message: "schema validation: " + err.Error()}
		}
		info, err = attempt(p.req.Closing, &p.req.Waited, records, o)
	}
	schemas.End()
	return info, err
}
