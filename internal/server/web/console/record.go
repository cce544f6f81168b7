package console

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
)

// The page of a record shows this much of it. Downloads are complete.
const (
	shownBytes       = 256 << 10
	shownHeaders     = 200
	shownHeaderBytes = 2 << 10
)

// readRecord returns the record at a position, or an error that says where to ask why there is none.
func (q *request) readRecord(topic, partition, offset string) (*browse.Record, error) {
	p, partitionErr := strconv.ParseUint(partition, 10, 31)
	o, offsetErr := strconv.ParseUint(offset, 10, 63)
	if partitionErr != nil || offsetErr != nil {
		return nil, errNoPage
	}
	if err := q.checkQuota(); err != nil {
		return nil, err
	}
	client, err := q.user.NewKafka()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	r, err := browse.Get(q.ctx, client, topic, int32(p), int64(o))
	if r == nil && err == nil {
		err = errNoRecord
	}
	return r, err
}

var errNoRecord = &problem{http.StatusNotFound, "there is no record at this offset", "“Explain an offset” on the topic’s Records tab says why"}

// belowRecords returns a page below the Records tab of a topic's page.
func belowRecords(p *page, topic, title string) *page {
	p = p.below("Records", link("topics", topic)).below(title, link("topics", topic, "records"))
	p.Assets = recordAssets()
	return p
}

func explainURL(topic, partition, offset string) string {
	return link("topics", topic, "explain") + "?" + url.Values{"partition": {partition}, "offset": {offset}}.Encode()
}

type recordHeader struct {
	Name  string         `json:"name"`
	Value browse.Content `json:"value"`
}

// recordDetail is the data of record.html.
type recordDetail struct {
	Topic         string          `json:"topic"`
	Partition     int32           `json:"partition"`
	Offset        int64           `json:"offset"`
	Timestamp     serde.Timestamp `json:"timestamp"`
	LogAppendTime bool            `json:"logAppendTime"`
	ProducerID    int64           `json:"producerId"`
	Transactional bool            `json:"transactional"`
	Hidden        browse.Hidden   `json:"hidden,omitempty"`
	Compression   string          `json:"compression"`
	Key           browse.Content  `json:"key"`
	Value         browse.Content  `json:"value"`
	Headers       []recordHeader  `json:"headers"`
	HeaderCount   int             `json:"headerCount"`

	Format  string   `json:"-"`
	Formats []option `json:"-"`
	Form    *form    `json:"-"`
	// SameKey is the search for the record's key, if it has one that fits into an address.
	SameKey string `json:"-"`
}

func showRecord(q *request, k admin.Client) (*page, error) {
	p, t, err := recordsPage(q, k)
	if err != nil {
		return nil, err
	}
	f := &form{Fields: formatFields()}
	q.readQuery(f)
	if !f.valid() {
		return nil, &problem{http.StatusBadRequest, "the format must be `text` or `hex`",
			"`key-format` and `value-format` can also be " + strings.Join(serde.FormatNames(), ", ")}
	}
	explanation := explainURL(t.Name, q.name("partition"), q.name("offset"))
	r, err := q.readRecord(t.Name, q.name("partition"), q.name("offset"))
	if err == errNoRecord && !q.wantsJSON() {
		q.redirect(explanation)
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	p = belowRecords(p, t.Name, fmt.Sprintf("Offset %d of partition %d", r.Offset, r.Partition))
	p.Actions = []anchor{{"Explain", explanation, ""}}
	if q.mayProduce(t) {
		p.Actions = append(p.Actions, anchor{"Produce a copy", fmt.Sprintf("%s?copy=%d-%d", link("topics", t.Name, "produce"), r.Partition, r.Offset), ""})
	}
	detail := q.describeRecord(r.Record, f)
	detail.Hidden = r.Hidden
	if r.Hidden != "" {
		p.Badges = []badge{hiddenBadge(r.Hidden)}
	}
	p.Template, p.Data = "record", detail
	return p, nil
}

// hiddenBadge marks a record that read_committed consumers do not get.
func hiddenBadge(why browse.Hidden) badge {
	if why == browse.Aborted {
		return badge{"Aborted", "bad"}
	}
	return badge{"Held back", "warn"}
}

func (q *request) describeRecord(r *kgo.Record, f *form) recordDetail {
	as, formats := browse.Format(f.value("format")), q.readFormats(f, r.Topic)
	decoder, codecs := q.schemas.Decoder(q.user), map[uint8]string{0: "none", 1: "gzip", 2: "snappy", 3: "lz4", 4: "zstd"}
	d := recordDetail{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset,
		Timestamp: serde.Timestamp{Time: r.Timestamp.UTC()}, LogAppendTime: r.Attrs.TimestampType() == 1,
		ProducerID: r.ProducerID, Transactional: r.Attrs.IsTransactional(), Compression: codecs[r.Attrs.CompressionType()],
		Key:     browse.Decode(q.ctx, decoder, r, serde.Key, formats.Key, shownBytes),
		Value:   browse.Decode(q.ctx, decoder, r, serde.Value, formats.Value, shownBytes),
		Headers: []recordHeader{}, HeaderCount: len(r.Headers), Format: string(as), Formats: formatOptions(), Form: f,
	}
	for _, h := range r.Headers[:min(len(r.Headers), shownHeaders)] {
		d.Headers = append(d.Headers, recordHeader{shorten(h.Key, shownHeaderBytes), browse.Plain(h.Value, as, shownHeaderBytes)})
	}
	if len(r.Key) > 0 && len(r.Key) <= 1024 {
		search := formatValues(formats)
		search["key"] = []string{string(r.Key)}
		if text(string(r.Key)) != string(r.Key) || d.Key.Chosen != "" {
			search["key"], search["hexkey"] = []string{fmt.Sprintf("%x", r.Key)}, []string{"on"}
		}
		d.SameKey = link("topics", r.Topic, "records") + "?" + search.Encode()
	}
	return d
}

// downloadRecord sends the bytes of a key or value, as a type that no browser displays.
func downloadRecord(q *request, k admin.Client) (*page, error) {
	_, t, err := recordsPage(q, k)
	if err != nil {
		return nil, err
	}
	r, err := q.readRecord(t.Name, q.name("partition"), q.name("offset"))
	if err != nil {
		return nil, err
	}
	part := q.name("part")
	data, ok := map[string][]byte{"key": r.Key, "value": r.Value}[part]
	if !ok {
		return nil, errNoPage
	} else if data == nil {
		return nil, &problem{Status: http.StatusNotFound, Message: "the record’s " + part + " is null"}
	}
	q.w.Header().Set("Content-Type", "application/octet-stream")
	// A topic's name has no character that needs quoting.
	q.w.Header().Set("Content-Disposition", fmt.Sprintf(`attachment; filename="%s-%d-%d-%s.bin"`, t.Name, r.Partition, r.Offset, part))
	q.w.Write(data)
	return nil, nil
}

func explainOffset(q *request, k admin.Client) (*page, error) {
	p, t, err := recordsPage(q, k)
	if err != nil {
		return nil, err
	}
	f := &form{Fields: []*field{
		{Name: "partition", Label: "Partition", Type: "number", Value: "0", Required: true},
		{Name: "offset", Label: "Offset", Type: "number", Required: true, Focus: !q.query.Has("offset")},
	}}
	data := struct {
		Form     *form                     `json:"form"`
		Replicas []admin.RecordExplanation `json:"replicas"`
		Record   string                    `json:"-"`
	}{Form: f}
	q.readQuery(f)
	if q.query.Has("offset") {
		partition, offset := f.integer("partition", 0, int64(len(t.Partitions)-1), 0), f.integer("offset", 0, math.MaxInt64, 0)
		if f.valid() {
			data.Replicas, err = k.ExplainRecord(q.ctx, t.Name, int32(partition), offset)
			f.succeeded(err)
			data.Record = link("topics", t.Name, "records", partition, offset)
		}
	}
	p = belowRecords(p, t.Name, "Explain an offset")
	p.Template, p.Data, p.Status = "record-explain", data, f.status()
	return p, nil
}
