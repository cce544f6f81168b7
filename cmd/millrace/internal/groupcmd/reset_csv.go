package groupcmd

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/human"
)

// parsePlan reads CSV rows of topic,partition,offset, or with a group in front; those of other groups are left out. It accepts
// what spreadsheets save: quotes, semicolons or tabs, trailing separators, empty rows, and a header row, which
// may name the columns in any order.
func parsePlan(text, group string) (map[string]map[int32]int64, error) {
	if first, rest, _ := strings.Cut(text, "\n"); len(strings.TrimSpace(first)) == len("sep=;") && strings.HasPrefix(first, "sep=") {
		text = "\n" + rest // Excel's declaration of the separator
	}
	r := newCSVReader(text, separatorOf(text))
	wanted := map[string]map[int32]int64{}
	rows := 0
	var order []int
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
		if rows == 1 && isHeader(f) {
			if order, err = columnOrder(f); err != nil {
				return nil, fmt.Errorf("line %d: %w", line, err)
			}
			continue
		}
		if f, err = reorder(f, order); err != nil {
			return nil, fmt.Errorf("line %d %w", line, err)
		}
		if len(f) == 4 && f[0] != strings.TrimSpace(group) {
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

// isHeader reports whether a row names columns. A row of data has a number, even if its topic is named "partition".
func isHeader(row []string) bool {
	isNumber := func(field string) bool {
		_, err := strconv.ParseInt(field, 10, 64)
		return err == nil
	}
	return columnOf(row, "partition") >= 0 && !slices.ContainsFunc(row, isNumber)
}

// columnOf returns the position of the first column whose name has a word, or -1.
func columnOf(header []string, word string) int {
	return slices.IndexFunc(header, func(name string) bool { return strings.Contains(strings.ToLower(name), word) })
}

// columnOrder returns the positions of the group, if there are four columns, and of topic, partition and offset. A
// column without a known name must be in its usual position, since any other would be a guess.
func columnOrder(header []string) ([]int, error) {
	words := []string{"group", "topic", "partition", "offset"}
	var order []int
	for usual, word := range words[len(words)-len(header):] {
		at := columnOf(header, word)
		if at < 0 {
			at = usual
		}
		if slices.Contains(order, at) {
			return nil, errors.New("the columns must be topic, partition, offset and optionally group")
		}
		order = append(order, at)
	}
	return order, nil
}

// reorder puts the fields of a row into the usual order. A file without a header has that order already.
func reorder(row []string, order []int) ([]string, error) {
	if order == nil {
		return row, nil
	}
	if len(row) != len(order) {
		return nil, fmt.Errorf("has %d fields, but the header has %d", len(row), len(order))
	}
	var ordered []string
	for _, at := range order {
		ordered = append(ordered, row[at])
	}
	return ordered, nil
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

// nextRow returns the trimmed fields of the next row that is not empty, without the empty ones at its end.
func nextRow(r *csv.Reader) ([]string, error) {
	for {
		fields, err := r.Read()
		for i := range fields {
			fields[i] = strings.TrimSpace(fields[i])
		}
		for len(fields) > 0 && fields[len(fields)-1] == "" {
			fields = fields[:len(fields)-1]
		}
		if err != nil || len(fields) > 0 {
			return fields, err
		}
	}
}
