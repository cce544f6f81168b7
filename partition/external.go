package partition

import (
	"slices"

	"millrace/internal/base/sections"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// Sections of checkpoints and manifests since feature level 6. Each is written only if its field of External is set.
const (
	sectionRemote  = 19
	sectionImport  = 21
	sectionForeign = 23
	sectionLedger  = 25 // since level 7
	sectionHistory = 27 // since level 8
)

// External is the part of a checkpoint or manifest that concerns the object store and other clusters.
type External struct {
	Remote *remote.List
	Import ImportState
	// Foreign are the aborted transactions whose markers do not name their first offset, because Apache Kafka wrote
	// them.
	Foreign []AbortedTransaction
	// Ledger records the upload in progress, and those that await deletion. It is nil before feature level 7.
	Ledger *remote.Ledger
	// Spans are those of the history. They are nil before feature level 8.
	Spans []history.Span
}

func (l *Log) external() External {
	return External{l.remote, l.importing, slices.Clip(l.foreign), l.ledger, l.spans}
}

func (l *Log) setExternal(x External) {
	l.remote, l.importing, l.foreign = x.Remote, x.Import, slices.Clip(x.Foreign)
	l.ledger, l.spans = x.Ledger, x.Spans
}

func (x *External) appendSections(b []byte) []byte {
	if x.Remote != nil {
		b = sections.Append(b, sectionRemote, x.Remote.Encode)
	}
	if x.Import.Number > 0 {
		b = sections.Append(b, sectionImport, x.Import.append)
	}
	if len(x.Foreign) > 0 {
		b = sections.Append(b, sectionForeign, func(b []byte) []byte { return appendAborted(b, x.Foreign) })
	}
	if x.Ledger != nil {
		b = sections.Append(b, sectionLedger, x.Ledger.Encode)
	}
	if len(x.Spans) > 0 {
		b = sections.Append(b, sectionHistory, func(b []byte) []byte { return history.AppendSpans(b, x.Spans) })
	}
	return b
}

func (x *External) readSection(tag uint64, f *fields) bool {
	switch tag {
	case sectionRemote:
		x.Remote = remote.DecodeList(&f.Fields)
	case sectionImport:
		x.Import = f.importState()
	case sectionForeign:
		x.Foreign = f.aborted()
	case sectionLedger:
		x.Ledger = remote.DecodeLedger(&f.Fields)
	case sectionHistory:
		x.Spans = history.ReadSpans(&f.Fields)
	default:
		return false
	}
	return true
}
