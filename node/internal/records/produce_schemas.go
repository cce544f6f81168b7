package records

import (
	"errors"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/schemalog"
	registry "millrace/node/schemas"
	"millrace/partition/batch"
)

// registryUnavailable is the error of a batch whose schema cannot be looked up now. The records may be valid, so it is one that
// every client retries.
const registryUnavailable = wire.ErrNotEnoughReplicas

// validationGrace is for how long a request is validated whatever becomes of its connection, so that ordinary requests
// are served to their end.
const validationGrace = time.Second

// validate validates a batch, and its records' schemas unless schemas is nil. A schema is reported as unknown only by the latest
// image of the registry.
func (p *produceRun) validate(schemas *schemalog.Validator, records []byte, o batch.Options) (batch.Info, error) {
	if o.Topic == registry.Topic {
		return p.validateForRegistry(records, o)
	}
	if schemas == nil {
		return p.service.validators.validate(p.req.Closing, &p.req.Waited, records, o)
	}
	o.Check = schemas.Begin(p.req)
	info, err := p.checkSchemas(schemas, records, o)
	if err != nil && schemas.Stale() {
		began := p.req.BeginWait()
		o.Check, err = schemas.Refresh()
		p.req.EndWait(began)
		if err != nil {
			return batch.Info{}, &batch.Error{Code: batch.Code(registryUnavailable), Message: "schema validation: " + err.Error()}
		}
		info, err = p.checkSchemas(schemas, records, o)
	}
	schemas.End()
	return info, err
}

// checkSchemas validates a batch against one image of the registry.
func (p *produceRun) checkSchemas(schemas *schemalog.Validator, records []byte, o batch.Options) (batch.Info, error) {
	v := p.service.validators
	if !schemas.Decodes() {
		return v.validate(p.req.Closing, &p.req.Waited, records, o)
	}
	var info batch.Info
	var err error
	validate := func() { info, err = v.compute(&v.direct, p.req.Closing, &p.req.Waited, records, o) }
	if !schemas.Decode(p.req, p.validationAbandoned, validate) {
		return batch.Info{}, errConnectionClosing
	}
	return info, err
}

// validationAbandoned reports whether the broker stops, or the client has left. With acks=0 a client may leave once it
// has sent its records, so that ends only a costly validation.
func (p *produceRun) validationAbandoned(costly bool) bool {
	if p.req.Now().Sub(max(p.req.Arrived, p.admitted)) < validationGrace {
		return false
	}
	mayLeave := p.acks == 0 && !costly
	return p.req.Closing() || (!mayLeave && p.req.Connection.PeerClosed())
}

// validateForRegistry validates a batch for the registry's topic, whose records every broker keeps in memory.
func (p *produceRun) validateForRegistry(records []byte, o batch.Options) (info batch.Info, err error) {
	v := p.service.validators
	err = p.service.registry.AdmitProduced(p.req, func(check *batch.Check) (err error) {
		o.Check = check
		if check == nil {
			info, err = v.validate(p.req.Closing, &p.req.Waited, records, o)
		} else {
			info, err = v.compute(&v.host, p.req.Closing, &p.req.Waited, records, o)
		}
		return err
	})
	if errors.Is(err, registry.ErrNotLoaded) {
		err = &batch.Error{Code: batch.Code(registryUnavailable), Message: err.Error()}
	}
	return info, err
}
