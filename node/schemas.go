package node

import (
	"time"

	"millrace/node/schemas"
)

// SchemaStore is a broker's access to the state of the Schema Registry. Its methods may be called from any task.
type SchemaStore interface {
	// Local returns the image that the broker has now, without waiting. The first call starts reading the registry's topic.
	Local() *schemas.Image
	// Latest returns an image with every write that was acknowledged before the call. On an error the image is that of Local,
	// and what it lacks may exist. After schemas.ErrNotLoaded it lacks everything.
	Latest(timeout time.Duration) (*schemas.Image, error)
	// Change decides on the latest image and appends the records as one batch, deciding again after a lost race. It creates the
	// topic if necessary. An error of decide is returned as it is, and no records mean no write. The returned image includes the
	// write. After schemas.ErrTimeout the change may or may not have been made.
	Change(timeout time.Duration, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error)
	// Writable returns nil if the registry accepts changes, and schemas.ErrReadOnly with the reason if it does not.
	Writable(timeout time.Duration) error
	// NeedsRepair reports whether the registry is read-only because of an accepted loss, as far as this broker knows.
	NeedsRepair() bool
	// Repair ends that state. In all contexts, ids then continue above highest: SchemaRepairMargin above every id that is known,
	// and at least atLeast. Without a loss to repair it only reserves the ids up to atLeast, and returns 0 if that is 0.
	Repair(timeout time.Duration, atLeast int32) (highest int32, err error)
}

// Schemas returns the state of the Schema Registry.
//
//go:noinline
func (b *Broker) Schemas() SchemaStore { return partsOf(b).features.registry }
