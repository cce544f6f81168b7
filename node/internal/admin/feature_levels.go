package admin

import (
	"fmt"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/level"
	"millrace/node/ordered"
)

// featureRange is something that a whole cluster has or has not, with the levels that this release knows (KIP-584). What
// finalizes a level is a command of the catalog.
type featureRange struct {
	name     string
	min, max int16
	// level is what the feature has as long as nobody has finalized another one, least what it keeps at least.
	level, least int16
}

// metadataVersion is Kafka's level for the release that is compared with.
const metadataVersion = 33

// featuresAt are those that mean something at a level of the cluster.
func featuresAt(at level.Level) []featureRange {
	all := []featureRange{
		{"group.version", 0, 1, 1, 1}, // consumer groups of KIP-848, which cannot be turned off
		{level.Feature, int16(level.One), int16(level.Newest), int16(level.One), int16(level.One)},
		{"metadata.version", 7, metadataVersion, metadataVersion, metadataVersion}, // tools look for it; nothing here depends on it
		{transactionFeature, 0, 0, 0, 0}, // there are no transactions
	}
	if at >= level.Two {
		all[3] = featureRange{transactionFeature, 0, 2, 2, 1}
	}
	return all
}

// transactionFeature says which version of the protocol of transactions clients speak: from 2 on that of KIP-890.
const transactionFeature = "transaction.version"

// current is the level that is in force.
func (f featureRange) current(image *catalog.Image) int16 {
	if level, ok := image.Features.Get(ordered.String(f.name)); ok {
		return level
	}
	return f.level
}

func findFeature(name string, at level.Level) (featureRange, bool) {
	for _, f := range featuresAt(at) {
		if f.name == name {
			return f, true
		}
	}
	return featureRange{}, false
}

// Kinds of updates.
const (
	featureUpgrade         int8 = 1
	featureSafeDowngrade   int8 = 2
	featureUnsafeDowngrade int8 = 3
)

// checkFeature says why a feature cannot get a level, in Kafka's words; "" when it can.
func checkFeature(image *catalog.Image, node int32, name string, to int16, kind int8) string {
	fail := func(format string, args ...any) string {
		return fmt.Sprintf("Invalid update version %d for feature %s. %s", to, name, fmt.Sprintf(format, args...))
	}
	f, known := findFeature(name, image.Level())
	switch {
	case kind < featureUpgrade || kind > featureUnsafeDowngrade:
		return fail("The controller does not support the given upgrade type.")
	case to < 0:
		return fail("A feature version cannot be less than 0.")
	case !known && to == 0:
		return fail("Feature %s not found.", name)
	case !known:
		return fail("Local controller %d does not support this feature.", node)
	case to < f.min || to > f.max:
		return fail("Local controller %d only supports versions %d-%d", node, f.min, f.max)
	case to < f.current(image) && name == level.Feature:
		return fail("The level of a cluster never falls: its data is written for programs that know it.")
	case to < f.current(image) && kind == featureUpgrade:
		return fail("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case to < f.least:
		return fail("This feature cannot be turned off.")
	}
	return ""
}

// describeFeatures fills in what ApiVersions says of features. Before version 4 a feature whose lowest level is 0 cannot be
// told.
func (s *Service) describeFeatures(a *wire.ApiVersionsResponse, image *catalog.Image, version int16) {
	b := s.broker
	for _, f := range featuresAt(b.Store.Level()) {
		if f.name == level.Feature {
			f.max = int16(b.Store.Knows(b.Config.NodeID, 0))
		}
		if f.min > 0 || version >= 4 {
			a.SupportedFeatures = append(a.SupportedFeatures, wire.ApiVersionsResponseSupportedFeatureKey{
				Name: f.name, MinVersion: f.min, MaxVersion: f.max,
			})
		}
		if level := f.current(image); level > 0 {
			a.FinalizedFeatures = append(a.FinalizedFeatures, wire.ApiVersionsResponseFinalizedFeatureKey{
				Name: f.name, MaxVersionLevel: level, MinVersionLevel: level,
			})
		}
	}
	a.FinalizedFeaturesEpoch = int64(image.Index)
}
