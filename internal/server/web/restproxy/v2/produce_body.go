package v2

import (
	"bytes"
	"errors"
	"io"

	"millrace/internal/format/document"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/internal/system/textfile"
)

type produceRecord struct {
	Key, Value document.Value
	Partition  *number
}

type recordList []produceRecord

type produceRequest struct {
	KeySchema, ValueSchema     string
	KeySchemaID, ValueSchemaID *number
	Records                    recordList
}

func parseBody(c call, use func(document.Value) error) error {
	hold := &c.user.Memory().Hold
	if err := hold.Grow(int(max(c.ContentLength, 0))); err != nil { // for the copy
		return err
	}
	text, err := io.ReadAll(textfile.NewReader(c.Body))
	if err != nil {
		return rest.BadJSON(err, 422)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return errNoRecords()
	}
	parsed := false
	err = rest.ParseJSON(hold, text, func(body document.Value) error {
		parsed = true
		return use(body)
	})
	switch {
	case parsed || errors.Is(err, memory.ErrBusy):
		return err
	case serde.HasSeveralValues(text):
		return rest.Errorf(400, "the body has more than one JSON value")
	}
	return rest.BadJSON(err, 422)
}

var (
	requestFields = []string{"records", "key_schema", "key_schema_id", "value_schema", "value_schema_id"}
	recordFields  = []string{"key", "value", "partition"}
)

// readProduce reads a request, whose keys and values stay parts of the parsed body.
func readProduce(body document.Value, hold *memory.Hold) (*produceRequest, error) {
	q := &produceRequest{}
	var f serde.Fields
	for name := range f.Each(body, requestFields) {
		switch name {
		case "records":
			var err error
			if q.Records, err = readRecords(f.Value, hold); err != nil {
				return nil, err
			}
		case "key_schema":
			q.KeySchema = f.String()
		case "value_schema":
			q.ValueSchema = f.String()
		case "key_schema_id":
			q.KeySchemaID = readNumber(&f)
		case "value_schema_id":
			q.ValueSchemaID = readNumber(&f)
		}
	}
	if f.Err != nil {
		return nil, rest.Errorf(422, "%v", f.Err)
	}
	if len(q.Records) == 0 {
		return nil, errNoRecords()
	}
	return q, nil
}

func errNoRecords() error { return rest.Errorf(422, "records is missing or empty") }

func readNumber(f *serde.Fields) *number {
	if serde.IsNull(f.Value) {
		return nil
	}
	n := new(number)
	f.Err = n.UnmarshalJSON(f.Value.Raw())
	return n
}

func readRecords(array document.Value, hold *memory.Hold) (recordList, error) {
	if array.Kind() != document.Array {
		return nil, rest.Errorf(400, "records must be an array")
	}
	count := 0
	for item := array.First(); item != array.Next(); item = item.Next() {
		count++
	}
	if count > maxRecords {
		return nil, rest.Errorf(413, "a request may have at most %d records", maxRecords)
	}
	if err := hold.Grow(memory.RecordBytes * count); err != nil {
		return nil, err
	}
	list := make(recordList, count)
	for i, item := 0, array.First(); i < count; i, item = i+1, item.Next() {
		if serde.IsNull(item) {
			continue
		}
		if item.Kind() != document.Object {
			return nil, rest.Errorf(400, "record %d must be an object", i)
		}
		var f serde.Fields
		for name := range f.Each(item, recordFields) {
			switch name {
			case "key":
				list[i].Key = f.Value
			case "value":
				list[i].Value = f.Value
			case "partition":
				list[i].Partition = readNumber(&f)
			}
		}
		if f.Err != nil {
			return nil, rest.Errorf(422, "%v", f.Err)
		}
	}
	return list, nil
}
