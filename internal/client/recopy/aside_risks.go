package recopy

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// checkKeys adds a risk if the keys of a copy may have newer values in its destination. The two may have no common
// offsets, so every record there counts as newer.
func (x *asideRestore) checkKeys(ctx context.Context, r *asideRange, here logRange) (err error) {
	replaces := r.into.mayReplaceKeys()
	if !replaces {
		if replaces, err = here.from(max(here.start, r.Start)).hasGaps(ctx); err != nil {
			return err
		}
	}
	if replaces && here.end == 0 {
		if replaces, err = x.hasKeysElsewhere(ctx, r); err != nil {
			return err
		}
	}
	if replaces {
		addOnce(&x.report.Risks, "restored records replace newer values of their keys in topic %s%s",
			r.Topic, r.into.policyDoubt())
	}
	return nil
}

// hasKeysElsewhere reports whether any partition of the destination has a key of a copy, as after it has gained some.
func (x *asideRestore) hasKeysElsewhere(ctx context.Context, r *asideRange) (found bool, _ error) {
	keys := map[digest]bool{}
	err := r.source.each(ctx, r.Start, r.End, func(record *kgo.Record) error {
		if record.Key != nil {
			keys[digestOf(record.Key)] = true
		}
		return nil
	})
	if err != nil {
		return false, err
	}
	partitions, err := partitionsOf(ctx, x.Client, r.Topic)
	for _, p := range partitions {
		if err == nil && !found {
			err = p.eachKeyed(ctx, func(record *kgo.Record) { found = found || keys[digestOf(record.Key)] })
		}
	}
	return found, err
}

// checkCluster adds a risk if records with schema ids come from another cluster, whose registry has assigned those.
func (x *asideRestore) checkCluster(ctx context.Context, r *asideRange, used usedIDs) error {
	if len(used) == 0 || r.source.Cluster == "" {
		return nil
	}
	here, err := x.Admin.BrokerMetadata(ctx)
	if err == nil && here.Cluster != r.source.Cluster {
		addOnce(&x.report.Risks, "copy %s is from cluster %s, so its schema ids may mean other schemas here",
			r.Copy, r.source.Cluster)
	}
	return err
}
