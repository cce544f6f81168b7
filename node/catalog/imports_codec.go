package catalog

import (
	"millrace/internal/base/ordered"
)

func (SetDocument) kind() byte       { return kindSetDocument }
func (RestoreRecords) kind() byte    { return kindRestoreRecords }
func (BeginImport) kind() byte       { return kindBeginImport }
func (RaiseEpochs) kind() byte       { return kindRaiseEpochs }
func (EndImports) kind() byte        { return kindEndImports }
func (EndRestore) kind() byte        { return kindEndRestore }
func (TruncatePartition) kind() byte { return kindTruncatePartition }

func (c SetDocument) put(w *writer) {
	w.string(c.Key)
	w.uint(c.Version)
	w.string(string(c.Value))
}

func getSetDocument(r *reader) SetDocument {
	return SetDocument{r.string(), r.Unsigned(), []byte(r.string())}
}

func (c RestoreRecords) put(w *writer) {
	putList(w, c.Records, func(w *writer, r Record) {
		w.string(r.Key)
		w.string(string(r.Value))
	})
}

func (x *Import) put(w *writer) {
	w.uint(x.Number)
	w.bool(x.Active)
	w.int(int64(x.Kind))
	w.string(x.Mirror)
	w.id(x.Source)
	w.bool(x.MayTruncate)
}

func getImport(r *reader) *Import {
	return &Import{r.Unsigned(), r.bool(), ImportKind(r.int8()), r.string(), r.ID(), r.bool(), Ownership{}}
}

func (c BeginImport) put(w *writer) {
	c.Topic.put(w)
	c.Import.put(w)
	w.int(int64(c.Base))
	w.string(c.Owner)
	w.uint(c.OwnerVersion)
}

func (c RaiseEpochs) put(w *writer) {
	w.id(c.Topic)
	w.int(int64(c.Base))
}

func (c EndImports) put(w *writer) {
	putList(w, c.Topics, (*writer).id)
	w.string(c.Mirror)
	w.int(int64(c.Stride))
	w.bool(c.SchemasLost)
	c.Document.put(w)
}

func getEndImports(r *reader) EndImports {
	return EndImports{getList(r, func(r *reader) ID { return r.ID() }), r.string(), r.Int32(), r.bool(), getSetDocument(r)}
}

func (c EndRestore) put(w *writer) {
	c.EndImports.put(w)
	putList(w, c.PauseRetention, (*writer).id)
}

func (t *Truncation) put(w *writer) {
	w.int(t.End)
	putList(w, t.Open, func(w *writer, o OpenTransaction) {
		w.int(o.ProducerID)
		w.int(int64(o.Epoch))
		w.int(o.First)
	})
}

// getTruncation reads the truncation that ends a command or a record, if there is one.
func getTruncation(r *reader) *Truncation {
	if len(r.Left) == 0 {
		return nil
	}
	return &Truncation{r.Signed(), getList(r, func(r *reader) OpenTransaction { return OpenTransaction{r.Signed(), r.int16(), r.Signed()} })}
}

func (c TruncatePartition) put(w *writer) {
	c.ID.put(w)
	w.uint(c.Import)
	w.uint(c.Moved)
	w.int(c.Begun)
	c.Truncation.put(w)
}

// getImportCommand reads a command of documents or imports. It returns nil for any other kind.
func getImportCommand(kind byte, r *reader) Command {
	switch kind {
	case kindSetDocument:
		return getSetDocument(r)
	case kindRestoreRecords:
		return RestoreRecords{getList(r, func(r *reader) Record { return Record{r.string(), []byte(r.string())} })}
	case kindBeginImport:
		return BeginImport{getCreateTopic(r, 1), *getImport(r), r.Int32(), r.string(), r.Unsigned()}
	case kindRaiseEpochs:
		return RaiseEpochs{r.ID(), r.Int32()}
	case kindEndImports:
		return getEndImports(r)
	case kindSetOwner:
		return SetOwner{r.ID(), getOwnership(r)}
	case kindEndRestore:
		return EndRestore{getEndImports(r), getList(r, func(r *reader) ID { return r.ID() })}
	case kindTruncatePartition:
		c := TruncatePartition{ID: getPartitionID(r), Import: r.Unsigned(), Moved: r.Unsigned(), Begun: r.Signed()}
		if t := getTruncation(r); t != nil {
			c.Truncation = *t
		} else {
			r.Fail()
		}
		return c
	}
	return nil
}

// importRecords emits the records of documents and imports that differ between two images.
func importRecords(before, after *Image, emit func(key string, absent bool, put func(*writer))) {
	ordered.Diff(before.Documents, after.Documents, func(key ordered.String, _, is **Document) {
		emit("document/"+string(key), is == nil, func(w *writer) {
			w.uint((*is).Version)
			w.string(string((*is).Value))
		})
	})
	ordered.Diff(before.Imports, after.Imports, func(id ID, _, is **Import) {
		emit("import/"+id.String(), is == nil, func(w *writer) {
			w.id(id)
			(*is).put(w)
			if owner := (*is).Owner; owner != (Ownership{}) {
				owner.put(w)
			}
		})
	})
}
