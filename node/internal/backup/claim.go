package backup

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/schemas"
)

// skipIDsBeforeClaim keeps the registry from assigning ids that records in a bucket may have, which other owners have
// written since this cluster's claim. last is the bucket's last claim. It returns the warnings for the operator.
func (s *Service) skipIDsBeforeClaim(k *buckets.Bucket, last buckets.Claim) []string {
	r := &restoration{run: &run{Service: s}, source: k, m: new(manifest)}
	used, highest, err := r.findIDsOfOthers()
	if err != nil {
		r.warn("it is unknown which schema ids the bucket of %s has: %v", k.Config, err)
	}
	image := s.broker.Store.Catalog()
	if _, exists := image.Topic(catalog.SchemasTopic); !exists && !used {
		return r.report.Warnings
	}
	margins := 1 + max(last.Number-k.Claim(image).Number, 0) // each later claim has skipped one, perhaps without a backup
	var skipped int32
	err = r.retryUpTo(3, func() error {
		_, err := s.registry.Change(registryTimeout, func(here *schemas.Image) ([]schemas.Record, error) {
			skipped = assignedIDs(max(highest, here.HighestAnywhere()), margins)
			return here.RaiseID(schemas.AllContexts, skipped), nil
		})
		return err
	})
	if err != nil {
		r.warn("records in the bucket may have schema ids up to %d, which the registry could not skip: %v",
			max(skipped, assignedIDs(highest, margins)), err)
		return r.report.Warnings
	}
	return append(r.report.Warnings, fmt.Sprint("the bucket may have schemas that this cluster lacks, so new schema ids begin above ", skipped))
}

// findIDsOfOthers reports whether the source shows a registry, and the highest id in the backups that the cluster does not keep.
func (r *restoration) findIDsOfOthers() (used bool, highest int32, err error) {
	if r.inventory, err = r.inventoryOf(r.source); err != nil {
		return false, 0, err
	}
	used, highest, err = r.findSavedIDs(func(number int32) bool { return r.inventory.state.Find(number) == nil })
	if err != nil || used || r.source != r.buckets.Tier {
		return used, highest, err
	}
	found, err := r.readTiered(r.source.Client)
	return slices.ContainsFunc(found, func(t tieredTopic) bool { return t.description.Schemas }), 0, err
}
