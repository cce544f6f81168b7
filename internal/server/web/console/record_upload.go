package console

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/browse"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/memory"
	"millrace/internal/system/textfile"
)

// maxFileRecords bounds the memory and time of one upload.
const maxFileRecords = 100_000

// upload is the content of a file as records.
type upload struct {
	records []*kgo.Record
	// lines has the line number of each record, or is nil if the whole file is one.
	lines []int
}

func produceFile(q *request, k admin.Client) (*page, error) {
	p, t, err := producePage(q, k, "From a file")
	if err != nil {
		return nil, err
	}
	f := uploadForm(t.Name, q.afterProduce(t.Name))
	q.blockWithoutSpace(f, p, t.Name)
	if q.submitted(f) {
		u, err := q.readUpload(f, t)
		if err != nil {
			f.Field("file").Error = err.Error()
		}
		if f.valid() && f.succeeded(q.produceUpload(k, u)) {
			return q.done(f.Cancel, "Produced %s.", count(int64(len(u.records)), "record"))
		}
	}
	if f.status() == http.StatusRequestEntityTooLarge {
		f.Problem = &problem{f.status(), "the file is too large, so nothing was produced",
			"use `millrace produce " + t.Name + " --file FILE`"}
	}
	return f.show(p)
}

func uploadForm(topic, cancel string) *form {
	return &form{Submit: "Produce", Cancel: cancel, Fields: slices.Concat(
		[]*field{
			{Name: "file", Label: "File", Type: "file", Required: true,
				Hint: "Less than 10 MiB. For more, or for an export, use `millrace produce`."},
			{Name: "split", Label: "Records", Type: "radio", Value: "lines", Options: []option{
				{"lines", "One for each line that is not empty"}, {"whole", "One, with the whole file as its value"},
			}},
			{Name: "separator", Label: "Key separator", Placeholder: "None",
				Hint: "The text before it in each line is the key. Enter `\\t` for a tab."},
		},
		encodingFields(topic, "value", option{"bytes", "Bytes, unchanged"}),
		[]*field{partitionField()},
	)}
}

// produceUpload names the lines that have failed, so that only those need to be uploaded again.
func (q *request) produceUpload(k admin.Client, u upload) error {
	failed, err := q.produce(k, u.records)
	if len(failed) == 0 || len(u.records) == 1 {
		return err
	}
	p := *explain(err)
	summary := "nothing was produced"
	if len(failed) < len(u.records) {
		summary = fmt.Sprintf("%s of %s were produced, but not %s", number(int64(len(u.records)-len(failed))),
			count(int64(len(u.records)), "record"), u.nameLines(failed))
	}
	p.Message = summary + ": " + p.Message
	return &p
}

// nameLines returns the lines of some records in words, with neighbouring records as a range.
func (u upload) nameLines(indexes []int) string {
	const maxRanges = 50
	if len(indexes) == 1 {
		return fmt.Sprint("line ", u.lines[indexes[0]])
	}
	var ranges []string
	for len(indexes) > 0 && len(ranges) < maxRanges {
		n := 1
		for n < len(indexes) && indexes[n] == indexes[0]+n {
			n++
		}
		span := fmt.Sprint(u.lines[indexes[0]])
		if n > 1 {
			span += fmt.Sprint(" to ", u.lines[indexes[n-1]])
		}
		ranges, indexes = append(ranges, span), indexes[n:]
	}
	if len(indexes) > 0 {
		ranges = append(ranges, "and "+number(int64(len(indexes)))+" more")
	}
	return "lines " + strings.Join(ranges, ", ")
}

// readUpload encodes the whole file before anything is written. Errors of other fields are set in the form.
func (q *request) readUpload(f *form, t *admin.Topic) (upload, error) {
	model := kgo.Record{Topic: t.Name, Partition: int32(f.integer("partition", 0, int64(len(t.Partitions)-1), -1))}
	whole, separator := f.value("split") == "whole", []byte(strings.ReplaceAll(f.value("separator"), `\t`, "\t"))
	if whole && len(separator) > 0 {
		f.Field("separator").Error = "A separator needs one record for each line."
	}
	file, _, err := q.r.FormFile("file")
	if err != nil {
		return upload{}, errors.New("choose a file")
	}
	defer file.Close()
	data, err := io.ReadAll(file)
	if kind, binary := serde.BinaryKindOf(data); binary && !whole {
		return upload{}, refuseLinesOf(kind)
	}
	encode := encoder(func(data []byte) ([]byte, error) { return data, nil })
	if err == nil && f.value("value-format") != "bytes" {
		encode = q.encoderOf(f, t.Name, "value")
		if data, err = textfile.Decode(data); err != nil {
			err = fmt.Errorf("%w; for a binary file, choose the format “Bytes, unchanged”", err)
		}
	}
	if err != nil || !f.valid() {
		return upload{}, err
	}
	if whole {
		model.Value, err = encode(data)
		return upload{records: []*kgo.Record{&model}}, err
	}
	if serde.IsIndentedJSON(bytes.TrimPrefix(data[:min(len(data), serde.HeadBytes)], []byte("\ufeff"))) {
		return upload{}, refuseLinesOf(serde.IndentedJSON)
	}
	return q.splitUpload(data, model, separator, encode)
}

func refuseLinesOf(kind serde.FileKind) error {
	return fmt.Errorf("the file is %s, so its lines are no records: %s, or choose one record with the whole file",
		kind.Name, kind.Remedy)
}

// splitUpload returns a record for each line that is not empty, with the topic and partition of a model.
func (q *request) splitUpload(data []byte, model kgo.Record, separator []byte, encode encoder) (u upload, err error) {
	if serde.HasCRLines(bytes.TrimSuffix(data, []byte("\n"))) {
		return u, errors.New("the lines end in CR alone; save the file with LF or CRLF")
	}
	lineCount := min(bytes.Count(data, []byte("\n")), maxFileRecords)
	if err := q.user.Memory().Grow(memory.RecordBytes*lineCount + len(data)); err != nil {
		return u, err
	}
	limit, limited := q.server.Broker().Gateway().MaxMessageBytes(model.Topic)
	n := 0
	for line := range bytes.Lines(data) {
		n++
		line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		switch {
		case len(line) == 0:
			continue
		case len(u.records) == maxFileRecords:
			return u, fmt.Errorf("the file has more than %s; use `millrace produce`", count(maxFileRecords, "record"))
		case browse.IsExported(line):
			return u, fmt.Errorf("line %d is an exported record, with its key and headers; to copy such records, use "+
				"`millrace produce %s --format json --file FILE`", n, model.Topic)
		}
		r := model
		if len(separator) > 0 {
			r.Key, line, err = serde.CutKey(line, separator, false)
		}
		if err == nil {
			r.Value, err = encode(line)
		}
		if err == nil && limited {
			err = checkRecordSize(&r, limit)
		}
		if err = cmp.Or(err, q.ctx.Err()); err != nil {
			return u, fmt.Errorf("line %d: %w", n, err)
		}
		u.records, u.lines = append(u.records, &r), append(u.lines, n)
	}
	if u.records == nil {
		return u, errors.New("the file has no records")
	}
	return u, nil
}

// checkRecordSize fails for a record that cannot fit into a batch, since the console does not compress.
func checkRecordSize(r *kgo.Record, maxMessageBytes int) error {
	size, fits := admin.FitsBatch(r, maxMessageBytes)
	if fits {
		return nil
	}
	return fmt.Errorf("the record takes %s, and the topic’s `max.message.bytes` is %s, so nothing was produced",
		count(int64(size), "byte"), number(int64(maxMessageBytes)))
}
