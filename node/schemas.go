package node

import (
	"time"

	"millrace/node/internal/schemalog"
	"millrace/node/schemas"
)

// SchemaStore is a broker's access to the state of the Schema Registry. Its methods may be called from any task.
type SchemaStore interface {
	// Local returns the image that the broker has now, without waiting. The first call starts reading the registry's topic.
	Local() *schemas.Image
	// Latest returns an image with every write that was acknowledged before the call. On an error the image is that of Local.
	Latest(timeout time.Duration) (*schemas.Image, error)
	// Change decides on the latest image and appends the records as one batch, deciding again after a lost race. It creates the
	// topic if necessary. An error of decide is returned as it is, and no records mean no write. The returned image includes the
	// write. After ErrSchemasTimeout the change may or may not have been made.
	Change(timeout time.Duration, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error)
	// Writable returns nil if the registry accepts changes, and ErrSchemasReadOnly with the reason if it does not.
	Writable(timeout time.Duration) error
	// NeedsRepair reports whether the registry is read-only because of an accepted loss, as far as this broker knows.
	NeedsRepair() bool
	// Repair ends that state. In all contexts, ids then continue above highest: SchemaRepairMargin above every id that is known,
	// and at least atLeast. Without a loss to repair it only reserves the ids up to atLeast, and returns 0 if that is 0.
	Repair(timeout time.Duration, atLeast int32) (highest int32, err error)
}

// The errors of a SchemaStore, which are wrapped with the cause.
var (
	// ErrSchemasTimeout means that the controller or the partition's leader did not respond in time.
	ErrSchemasTimeout = schemas.ErrTimeout
	// ErrSchemasUnavailable means that storage has refused a read or a write, or that the broker is stopping.
	ErrSchemasUnavailable = schemas.ErrUnavailable
	// ErrSchemasReadOnly means that another registry is running, a loss was accepted, the topic is misconfigured, or the feature
	// level is too low.
	ErrSchemasReadOnly = schemas.ErrReadOnly
)

// SchemaRepairMargin is how many ids a repair skips, for those that were assigned in the lost records.
const SchemaRepairMargin = schemalog.RepairMargin

// Schemas returns the state of the Schema Registry.
//
//go:noinline
func (b *Broker) Schemas() SchemaStore { return partsOf(b).features.registry }
