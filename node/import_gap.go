package node

import (
	"millrace/net/wire"
	"millrace/node/catalog"
)

// ImportGap makes a new topic with one partition start at an offset, and at about a leader epoch, as the restore of an
// old topic does. It is for simulations. b must lead the partition, and only its own tasks may call ImportGap.
func ImportGap(b *Broker, topic wire.UUID, offset int64, epoch int32) error {
	return partsOf(b).features.imports.Gap(catalog.ID(topic), offset, epoch)
}
