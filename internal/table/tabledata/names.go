package tabledata

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"millrace/internal/table/iceberg"
)

const (
	maxColumnNameBytes = 200
	// wholeValueColumn holds a value that is not a record, message or object.
	wholeValueColumn = "value"
	// placeholderColumn is the only field of a struct that would have none, which Parquet cannot store. It is always null.
	placeholderColumn = "_empty"
)

// reservedNames are those of the partition fields, and of the metadata columns of query engines.
var reservedNames = []string{
	TimestampColumn + "_day", TimestampColumn + "_hour",
	"_file", "_pos", "_deleted", "_spec_id", "_partition", "_row_id", "_last_updated_sequence_number",
}

// place is where a struct is in the schema.
type place uint8

const (
	atTop place = iota
	inStruct
	inList
	inMap
)

func placeIn(collection iceberg.Kind) place {
	if collection == iceberg.Map {
		return inMap
	}
	return inList
}

// columnNames hands out the names within one struct.
type columnNames struct {
	place place
	used  map[string]bool // folded
	// partitionNames stay taken when a column releases one.
	partitionNames []string
}

func namesOf(fields []iceberg.Field, at place) columnNames {
	n := columnNames{place: at, used: make(map[string]bool, len(fields))}
	for _, f := range fields {
		n.used[fold(f.Name)] = true
	}
	if at == atTop {
		for _, name := range reservedNames {
			n.used[name] = true
		}
	}
	return n
}

func (n columnNames) release(name string) { delete(n.used, fold(name)) }

// take returns a name that engines can tell from the others: they ignore case, and read a dot as a path.
func (n columnNames) take(field string) string {
	stem := strings.Map(func(r rune) rune {
		if r == '.' || !unicode.IsPrint(r) {
			return '_'
		}
		return r
	}, cmp.Or(truncate(field, maxColumnNameBytes), "_"))
	name := stem
	for i := 2; n.used[fold(name)] || n.shadowsCollection(name) || slices.Contains(n.partitionNames, name); i++ {
		name = stem + "_" + strconv.Itoa(i)
	}
	n.used[fold(name)] = true
	return name
}

// shadowsCollection reports whether a name breaks Iceberg's Java library. That also indexes the fields of a map's or list's struct
// as MAP.FIELD, and fails if one differs from MAP.key, MAP.value or LIST.element only in case.
func (n columnNames) shadowsCollection(name string) bool {
	folded := fold(name)
	switch {
	case folded == name:
		return false
	case n.place == inMap:
		return folded == "key" || folded == "value"
	}
	return n.place == inList && folded == "element"
}

func fold(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// truncate returns valid UTF-8 of at most limit bytes.
func truncate(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }
