package backup

import (
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/schemas"
)

// beforeTakeover prepares the claim of some buckets, each with its entry in owners, and returns warnings.
func (s *Service) beforeTakeover(foreign []*buckets.Bucket, owners []buckets.Owner) []string {
	warnings := s.skipIDsBeforeClaim(foreign, owners)
	if !slices.Contains(foreign, s.buckets.Tier) {
		return warnings
	}
	switch names, err := s.unknownTieredTopics(); {
	case err != nil:
		return append(warnings, fmt.Sprint("the bucket may have tiered topics that this cluster lacks: ", err))
	case len(names) > 0:
		return append(warnings, fmt.Sprintf("the bucket has tiered topics that this cluster lacks: %s; a restore of "+
			"the cluster leaves them out, and may need --accept-loss; see `millrace recover bucket --topic`",
			strings.Join(names, ", ")))
	}
	return warnings
}

// unknownTieredTopics returns the names of the topics in the bucket that the cluster neither has nor has purged.
func (s *Service) unknownTieredTopics() (names []string, _ error) {
	search := &restoration{run: &run{Service: s}, source: s.buckets.Tier, m: new(manifest)}
	found, err := search.readTiered(search.source.Client)
	image := s.broker.Store.Catalog()
	for _, t := range found {
		_, known := image.StoredTopic(t.id)
		if !known && t.unreadable == nil && !t.description.Purged {
			names = append(names, t.description.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// skipIDsBeforeClaim keeps the registry from assigning ids that records in some buckets may have, which other owners have
// written since this cluster's claim. Each bucket has its entry in owners. It returns the warnings for the operator.
func (s *Service) skipIDsBeforeClaim(foreign []*buckets.Bucket, owners []buckets.Owner) []string {
	r, image := &run{Service: s}, s.broker.Store.Catalog()
	_, used := image.Topic(catalog.SchemasTopic)
	highest, margins := int32(0), 0
	for i, k := range foreign {
		if owners[i].Number == 0 {
			continue
		}
		search := &restoration{run: r, source: k, m: new(manifest)}
		found, id, err := search.findIDsOfOthers()
		if err != nil {
			r.warn("it is unknown which schema ids the bucket of %s has: %v", k.Config, err)
		}
		later := owners[i].Number - k.Claim(image).Number // each has skipped a margin, perhaps without a backup
		used, highest, margins = used || found, max(highest, id), max(margins, 1+later, 1)
	}
	if !used || margins == 0 {
		return r.report.Warnings
	}
	var skipped int32
	err := r.retryUpTo(3, func() error {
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
