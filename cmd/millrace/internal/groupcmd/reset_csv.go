package groupcmd

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"millrace/internal/base/human"
)

// parsePlan reads CSV rows of topic,partition,offset, or with a group in front; those of other groups are left out. It accepts
// what spreadsheets save: quotes, semicolons or tabs, a header row and empty rows.
func parsePlan(text, group string) (map[string]map[int32]int64, error) {
	if first, rest, _ := strings.Cut(text, "\n"); len(strings.TrimSpace(first)) == len("sep=;") && strings.HasPrefix(first, "sep=") {
		text = "\n" + rest // Excel's declaration of the separator
	}
	r := newCSVReader(text, separatorOf(text))
	wanted := map[string]map[int32]int64{}
	rows := 0
	for {
		f, err := nextRow(r)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		line, _ := r.FieldPos(0)
		rows++
		if len(f) != 3 && len(f) != 4 {
			return nil, fmt.Errorf("line %d has %s", line, human.Count(len(f), "field"))
		}
		header := rows == 1 && strings.EqualFold(f[len(f)-2], "partition")
		if header || (len(f) == 4 && f[0] != strings.TrimSpace(group)) {
			continue
		}
		if err := addOffset(wanted, f[len(f)-3:]); err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
	if len(wanted) == 0 {
		return nil, fmt.Errorf("no offsets for group %s in %s", group, human.Count(rows, "line"))
	}
	return wanted, nil
}

// addOffset adds a row of topic, partition and offset.
func addOffset(wanted map[string]map[int32]int64, row []string) error {
	topic := row[0]
	partition, wrongPartition := strconv.ParseUint(row[1], 10, 31)
	offset, wrongOffset := strconv.ParseUint(row[2], 10, 63)
	_, twice := wanted[topic][int32(partition)]
	switch {
	case topic == "":
		return errors.New("the topic is empty")
	case wrongPartition != nil:
		return fmt.Errorf("%q is not a partition number", row[1])
	case wrongOffset != nil:
		return fmt.Errorf("%q is not an offset", row[2])
	case twice:
		return fmt.Errorf("duplicate partition %s-%d", topic, partition)
	case wanted[topic] == nil:
		wanted[topic] = map[int32]int64{}
	}
	wanted[topic][int32(partition)] = int64(offset)
	return nil
}

// separatorOf returns the separator that splits the first row into a plausible number of fields.
func separatorOf(text string) rune {
	for _, separator := range "\t;" {
		if f, err := nextRow(newCSVReader(text, separator)); err == nil && (len(f) == 3 || len(f) == 4) {
			return separator
		}
	}
	return ','
}

func newCSVReader(text string, separator rune) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.LazyQuotes, r.TrimLeadingSpace = separator, -1, true, separator != '\t'
	return r
}

// nextRow returns the trimmed fields of the next row that is not empty.
func nextRow(r *csv.Reader) ([]string, error) {
	for {
		fields, err := r.Read()
		for i := range fields {
			fields[i] = strings.TrimSpace(fields[i])
		}
		if err != nil || strings.Join(fields, "") != "" {
			return fields, err
		}
	}
}
