package tables

import (
	"errors"
	"fmt"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/node/config"
)

// foldedNames groups names that differ only in case. DuckDB takes them for one table, without an error.
type foldedNames map[string][]string

func namesIgnoringCase(names []string) foldedNames {
	folded := foldedNames{}
	for _, name := range names {
		key := strings.ToLower(name)
		folded[key] = append(folded[key], name)
	}
	return folded
}

func (f foldedNames) others(name string) (others []string) {
	for _, other := range f[strings.ToLower(name)] {
		if other != name {
			others = append(others, other)
		}
	}
	return others
}

func (f foldedNames) warnings(name string) (warnings []string) {
	for _, other := range f.others(name) {
		warnings = append(warnings, fmt.Sprintf("its name differs only in case from %s, and DuckDB confuses such tables", other))
	}
	return warnings
}

// admitTable decides whether the round creates the missing table.
func (r *round) admitTable() error {
	image, err := r.broker.Latest()
	if err != nil {
		return err
	}
	// Otherwise a round that began before the table was disabled and dropped would create it again.
	if t, exists := image.StoredTopic(r.topicID); !exists || !config.TableEnabled(t.Configs) {
		return errors.New("the table was disabled during the round")
	}
	for _, other := range namesIgnoringCase(r.tableNames(image, "")).others(r.name) {
		_, err := r.env.Catalog.Load(r.identifier(other), requestTimeout)
		if err == nil || pauseReason(err) != "" {
			return pausef(misconfigured, "the table %s exists, and DuckDB confuses names that differ only in case: "+
				"drop that table, or set %s=false for this topic", other, config.TableEnable)
		}
		if !errors.Is(err, iceberg.ErrNotFound) {
			return err
		}
	}
	return nil
}
