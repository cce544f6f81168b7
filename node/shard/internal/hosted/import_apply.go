package hosted

import (
	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
)

// decodedImport is an import record with its batches.
type decodedImport struct {
	entry.ImportStep
	batches []byte
}

// takeImport decodes an import record with its batches, and finds its partition. p is nil after an error, or if the
// partition is not hosted or has left the shard and returned since.
func (s *Partitions) takeImport(
	rec *entry.Record, bytes *payloadCursor,
) (p *hostedPartition, x decodedImport, err error) {
	if x.ImportStep, err = entry.DecodeImport(rec); err == nil && rec.HasPayload() && (!bytes.lost || !rec.Outlined()) {
		x.batches, err = bytes.take(rec.Bytes)
	}
	p = s.byID[rec.Partition]
	if err != nil || p == nil || p.Home != rec.Number {
		return nil, x, err
	}
	return p, x, nil
}

// applyImport applies an import record of the entry at index.
func (s *Partitions) applyImport(
	index uint64, rec *entry.Record, bytes *payloadCursor, wall int64, result *Result,
) error {
	p, x, err := s.takeImport(rec, bytes)
	if p == nil {
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return err
	}
	if x.Manifest != nil {
		if err := p.log.AdoptRemote(x.Manifest); err != nil {
			return err
		}
		s.queues.set(p.id, x.Manifest.Queues)
	}
	if x.LogStart > p.log.View().LogStart {
		s.frees(index)
	}
	if bytes.lost && rec.Outlined() {
		if err := p.log.SkipOutline(x.Outline, wall); err != nil {
			return err
		}
	}
	if err := p.log.Import(x.batches, x.To, x.LogStart, x.Roll, wall); err != nil {
		return err
	}
	if x.ResetProducers {
		p.log.ResetProducers()
	}
	p.log.SetImportState(x.State)
	p.admission = admission{} // now stale; safe to reset, as no batch is admitted while a step is in flight
	if x.Base > p.Base {
		p.Base = x.Base
		s.updatePlace(p)
	}
	s.showChanged(p)
	return nil
}
