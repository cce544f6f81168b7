package core

import (
	"fmt"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/driver"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
)

// ProblemFilter removes from problems what a client may not know.
type ProblemFilter = func(*Request, []health.Problem)

// TablesDriver holds the constructor of the feature tables, in a program that imports that package. The registry is a
// *schemalog.Service, which this package cannot name.
var TablesDriver = driver.NewSlot[func(b *Broker, registry any) (Feature, ProblemFilter)](driver.Tables)

// DroppedTables begins the names of the documents of dropped tables whose files are still to be deleted.
const DroppedTables = "tables/dropped/"

// tableCalls begins the names of the admin calls of tables.
const tableCalls = "table."

// WithoutTables takes the place of the feature tables in a program that lacks its driver. It refuses to start with a
// table in the cluster metadata, and reports each table that another broker accepts later.
func WithoutTables(b *Broker) Feature {
	missing := TablesDriver.Check()
	check := func(image *catalog.Image) error {
		if needs := tableNeeds(image); len(needs) > 0 {
			return fmt.Errorf("%w: cannot %s: %w", ErrConfig, needs[0].work, missing)
		}
		return nil
	}
	problems := func(image *catalog.Image) (all []health.Problem) {
		for _, need := range tableNeeds(image) {
			subject := health.Subject{Broker: new(b.Config.NodeID), Topic: need.topic}
			message := fmt.Sprintf("broker %d cannot %s", b.Config.NodeID, need.work)
			all = append(all, health.TablePaused.Because(subject, message, missing.Error()))
		}
		return all
	}
	return Feature{Name: "tables", CheckMetadata: check, OwnProblems: problems}
}

// tableNeed is work that only the feature tables can do. The topic is empty for dropped tables.
type tableNeed struct{ topic, work string }

func tableNeeds(image *catalog.Image) (all []tableNeed) {
	for _, t := range image.Topics.All {
		if config.TableEnabled(t.Configs) {
			all = append(all, tableNeed{t.Name, "write the table of topic " + t.Name})
		}
	}
	for _, d := range image.Deleted.All {
		if config.AwaitsTable(d.Topic.Configs) && !image.TableHasFinished(d) {
			all = append(all, tableNeed{d.Topic.Name, "complete the table of the deleted topic " + d.Topic.Name})
		}
	}
	image.Documents.From(DroppedTables, func(name ordered.String, _ *catalog.Document) bool {
		if strings.HasPrefix(string(name), DroppedTables) {
			all = append(all, tableNeed{work: "delete the files of a dropped table"})
		}
		return false
	})
	return all
}

// unregisteredCall returns the error for an admin call that no feature has registered.
func unregisteredCall(name string) error {
	if missing := TablesDriver.Check(); missing != nil && strings.HasPrefix(name, tableCalls) {
		return adminapi.Errorf(wire.ErrInvalidConfig, "%v", missing)
	}
	return adminapi.UnknownCall(name)
}
