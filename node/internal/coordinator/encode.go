package coordinator

import (
	"errors"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// batchError says why records cannot be a batch of an internal topic.
type batchError struct {
	code  wire.ErrorCode
	cause error
}

func (e *batchError) Error() string { return e.cause.Error() }

// encode makes one batch of a coordinator's records.
func encode(records []batch.Record, of *Transaction, wall int64, maxBytes int) (batch.Info, *batchError) {
	for i := range records {
		records[i].Timestamp = wall
	}
	h := batch.Header{ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1}
	if of != nil {
		h = batch.Header{ProducerID: of.ProducerID, ProducerEpoch: of.Epoch, Attributes: batch.TransactionalBit}
	}
	bytes, err := batch.Encode(nil, h, records, nil)
	var info batch.Info
	if err == nil {
		info, err = batch.Validate(bytes, batch.Options{Now: wall, MaxBytes: maxBytes, Compacted: true,
			Compression: batch.Producer, Internal: true})
	}
	if err == nil {
		return info, nil
	}
	if refused, ok := errors.AsType[*batch.Error](err); ok {
		return info, &batchError{wire.ErrorCode(refused.Code), err}
	}
	return info, &batchError{wire.ErrUnknownServerError, err}
}
