package partition

import (
	"fmt"

	"millrace/internal/base/sections"
	"millrace/partition/batch"
)

func refuse(code batch.Code, format string, args ...any) *batch.Error {
	return &batch.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// fields is the decoder for checkpoints, manifests and producer tables.
type fields struct {
	sections.Fields
	// newer is set if the input has a mandatory section that this release does not know.
	newer error
}

func fieldsOf(b []byte) fields { return fields{Left: b} }
