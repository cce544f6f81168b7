package v2

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/document"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

// Limits of one request. Defaults in a schema can make a record much larger than its JSON.
const (
	maxRecords      = 100_000
	maxEncodedBytes = 32 << 20
)

// number is a non-negative int32, which clients also send as a string.
type number int32

func (n *number) UnmarshalJSON(data []byte) error {
	v, err := strconv.ParseUint(string(bytes.Trim(data, `"`)), 10, 31)
	if err != nil {
		return rest.Errorf(422, "%.40s is not a valid partition or schema id", data)
	}
	*n = number(v)
	return nil
}

type produceResponse struct {
	KeySchemaID   *number  `json:"key_schema_id"`
	ValueSchemaID *number  `json:"value_schema_id"`
	Offsets       []result `json:"offsets"`
}

type result struct {
	Partition *int32  `json:"partition"`
	Offset    *int64  `json:"offset"`
	ErrorCode *int    `json:"error_code"`
	Error     *string `json:"error"`
}

func (a *api) produce(c call) (any, error) {
	name := c.PathValue("topic")
	if err := cmp.Or(rest.Require(c.user, access.Write, access.Topic, name), rest.CheckQuota(c.user)); err != nil {
		return nil, err
	}
	k, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	var records []*kgo.Record
	var response produceResponse
	err = parseBody(c, func(body document.Value) (err error) {
		records, err = a.convert(c, k, body, &response)
		return err
	})
	if err != nil {
		return nil, err
	}
	errs, err := rest.Produce(c.Context(), c.user, k, records)
	if err != nil {
		return nil, err
	}
	status := response.report(records, errs)
	if status == http.StatusOK {
		return response, nil
	}
	if status == http.StatusServiceUnavailable {
		c.w.Header().Set("Retry-After", "1")
	}
	rest.Write(c.w, contentType, status, response)
	return written{}, nil
}

// convert returns the records of a body, and sets the ids of their schemas in the response.
func (a *api) convert(c call, k *kgo.Client, body document.Value, response *produceResponse) ([]*kgo.Record, error) {
	q, err := readProduce(body, &c.user.Memory().Hold)
	if err != nil {
		return nil, err
	}
	records, err := place(c, k, q.Records)
	if err != nil {
		return nil, err
	}
	var keys, values rest.Encoder
	if slices.ContainsFunc(q.Records, func(r produceRecord) bool { return !serde.IsNull(r.Key) }) {
		if keys, response.KeySchemaID, err = a.encoder(c, "key", q.KeySchema, q.KeySchemaID, 42201); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(q.Records, func(r produceRecord) bool { return !serde.IsNull(r.Value) }) {
		if values, response.ValueSchemaID, err = a.encoder(c, "value", q.ValueSchema, q.ValueSchemaID, 42202); err != nil {
			return nil, err
		}
	}
	if err := q.Records.encode(c.Context(), records, keys, values, c.user.Memory()); err != nil {
		return nil, err
	}
	return records, nil
}

// place returns empty records with their topic and partition. Those with neither key nor partition share a random one, and so keep their order.
func place(c call, k *kgo.Client, list recordList) ([]*kgo.Record, error) {
	name, inPath := c.PathValue("topic"), c.PathValue("partition")
	highest, _ := strconv.ParseInt(inPath, 10, 32)
	for _, r := range list {
		if r.Partition != nil && inPath == "" {
			highest = max(highest, int64(*r.Partition))
		}
	}
	t, err := rest.TopicForProduce(c.Context(), k, name, int32(highest), 40401)
	if err != nil {
		return nil, err
	}
	last, err := rest.FindPartition(t, cmp.Or(inPath, strconv.FormatInt(highest, 10)), 40402)
	if err != nil {
		return nil, err
	}
	keyless := int32(-1)
	if p := t.Partitions[rand.IntN(len(t.Partitions))]; p.Leader >= 0 {
		keyless = p.Partition
	}
	records := make([]*kgo.Record, len(list))
	for i, r := range list {
		records[i] = &kgo.Record{Topic: name, Partition: -1}
		switch {
		case inPath != "":
			records[i].Partition = last.Partition
		case r.Partition != nil:
			records[i].Partition = int32(*r.Partition)
		case serde.IsNull(r.Key):
			records[i].Partition = keyless
		}
	}
	return records, nil
}

// encoder returns the encoder of the keys or values and its schema id, registering the schema if it is given as text.
func (a *api) encoder(c call, part, text string, id *number, missing int) (rest.Encoder, *number, error) {
	format, _ := mediaFormat(c.Header.Get("Content-Type"))
	t, subject := rest.SchemaType(format), c.PathValue("topic")+"-"+part
	switch {
	case format == "json":
		return rest.EncodeJSON, nil, nil
	case t == "":
		return rest.EncodeBinary, nil, nil
	case id == nil && text == "":
		return nil, nil, rest.Errorf(missing, "the format %s needs %s_schema or %[2]s_schema_id for records with a %[2]s", format, part)
	case id == nil:
		if err := c.user.Memory().Grow(schema.ParsedCost(len(text))); err != nil {
			return nil, nil, err
		}
		r, err := a.registry.Register(c.Context(), c.user, subject, registry.Registration{Type: t, Text: text})
		if err != nil {
			return nil, nil, rest.SchemaError(fmt.Sprintf("Error when registering schema. format = %s, subject = %s", t, subject), err)
		}
		id = new(number(r.ID))
	}
	s, err := a.registry.Parsed(c.Context(), c.user, int32(*id), subject)
	if err != nil {
		return nil, nil, rest.SchemaError(fmt.Sprintf("Invalid schema. format = %s, schema_id = %d", t, *id), err)
	}
	return rest.SchemaEncoder(int32(*id), s), id, nil
}

// encode fills in the keys and values of the records.
func (l recordList) encode(
	ctx context.Context, records []*kgo.Record, keys, values rest.Encoder, held *memory.Account,
) (err error) {
	size, request := 0, new(requestEncoder)
	for i, r := range records {
		if err := ctx.Err(); err != nil { // a schema's patterns can take seconds for each record
			return err
		}
		if r.Key, err = request.encode(keys, l[i].Key, "key", i); err != nil {
			return err
		}
		if r.Value, err = request.encode(values, l[i].Value, "value", i); err != nil {
			return err
		}
		size += len(r.Key) + len(r.Value)
		if size > maxEncodedBytes {
			return rest.Errorf(413, "the encoded records exceed %d bytes", maxEncodedBytes)
		}
		// The hold covers the JSON, but not the defaults.
		if err := held.Adopt(len(r.Key) + len(r.Value) - sizeOf(l[i].Key) - sizeOf(l[i].Value)); err != nil {
			return err
		}
	}
	return request.all.Judge(&request.all)
}

func sizeOf(data document.Value) int {
	if serde.IsNull(data) {
		return 0
	}
	return len(data.Raw())
}

// requestEncoder has the remarks on all keys and values of a request, and those on the last one.
type requestEncoder struct{ all, last schema.Remarks }

func (q *requestEncoder) encode(e rest.Encoder, data document.Value, part string, index int) ([]byte, error) {
	if serde.IsNull(data) {
		return nil, nil
	}
	locate := func(err error) error {
		f := rest.Explain(err)
		f.Detail = fmt.Sprintf("%s of record %d: %s", part, index, cmp.Or(f.Detail, f.Message))
		return f
	}
	q.last = schema.Remarks{}
	out, err := e(data, &q.last)
	if err != nil {
		return nil, locate(err)
	}
	q.all.Add(&q.last, func(cause error) error { return locate(rest.SchemaMismatch(cause)) })
	return out, nil
}

// tooLarge is the protocol's traditional description of MESSAGE_TOO_LARGE, which Karapace sends too.
const tooLarge = "The server has a configurable maximum message size to avoid unbounded memory allocation. " +
	"This error is thrown if the client attempt to produce a message larger than this maximum."

// report lists the outcomes. The status is 200 if any record was written, since a retry of the request would repeat it.
func (p *produceResponse) report(records []*kgo.Record, errs []error) (status int) {
	p.Offsets = make([]result, len(records))
	for i, err := range errs {
		if err == nil {
			p.Offsets[i], status = result{Partition: &records[i].Partition, Offset: &records[i].Offset}, http.StatusOK
			continue
		}
		code, failure, message := 1, http.StatusUnprocessableEntity, err.Error()
		switch s := rest.Explain(err).Status(); {
		case s >= 500:
			code, failure = 2, http.StatusServiceUnavailable
		case s == http.StatusForbidden, s == http.StatusNotFound:
			failure = s
		case errors.Is(err, kerr.MessageTooLarge):
			message = tooLarge
		}
		p.Offsets[i], status = result{ErrorCode: &code, Error: &message}, cmp.Or(status, failure)
	}
	return status
}
