package storetest

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/partition"
)

// PartitionOf converts the catalog's name of a partition to that of its log.
func PartitionOf(id catalog.PartitionID) partition.ID {
	return partition.ID{Topic: id.Topic, Index: id.Index}
}

// CatalogID is the inverse of PartitionOf.
func CatalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

// Succeeded reports whether the catalog has accepted a command.
func Succeeded(r catalog.Result) bool { return r.Error == wire.ErrNone }
