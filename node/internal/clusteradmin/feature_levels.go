package clusteradmin

import (
	"fmt"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// featureRange is a cluster-wide feature (KIP-584) with the levels that this release supports. A catalog command finalizes a
// level.
type featureRange struct {
	name     string
	min, max int16
	// level is the default until another level is finalized; least is the lowest that can be finalized.
	level, least int16
}

// metadataVersion is the metadata.version of the Kafka release that Millrace is compared with.
const metadataVersion = 33

// features are sorted by name.
var features = []featureRange{
	{"group.version", 0, 1, 1, 1}, // consumer groups of KIP-848, which cannot be turned off
	// Tools look for it; nothing here depends on it.
	{"metadata.version", 7, metadataVersion, metadataVersion, metadataVersion},
	{level.Feature, int16(level.One), int16(level.Newest), int16(level.One), int16(level.One)},
	{shareFeature, 0, 2, 2, 2},
	{streamsFeature, 0, 1, 1, 1},
	{transactionFeature, 0, 2, 2, 1},
}

// The features of share groups (2: with dead letters) and streams groups. They are not stored.
const (
	shareFeature   = "share.version"
	streamsFeature = "streams.version"
)

func derivedFeature(name string) bool { return name == shareFeature || name == streamsFeature }

// transactionFeature selects the transaction protocol that clients use: KIP-890 from 2 on.
const transactionFeature = "transaction.version"

// current returns the finalized level.
func (f featureRange) current(image *catalog.Image) int16 {
	if level, ok := image.Features.Get(ordered.String(f.name)); ok {
		return level
	}
	return f.level
}

func findFeature(name string) (featureRange, bool) {
	for _, f := range features {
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

// checkFeature returns, in Kafka's words, why a feature cannot be set to a level, or "".
func checkFeature(image *catalog.Image, node int32, name string, to int16, kind int8) string {
	fail := func(format string, args ...any) string {
		return fmt.Sprintf("Invalid update version %d for feature %s. %s", to, name, fmt.Sprintf(format, args...))
	}
	f, known := findFeature(name)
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
	case derivedFeature(name) && kind == featureUpgrade && to > 0:
		return "" // setup scripts turn on what is already on
	case derivedFeature(name) && to > 0 && to < f.least:
		return fail("This feature cannot be downgraded.")
	case to < f.current(image) && name == level.Feature:
		return fail("The level of a cluster never falls: its data is written for programs that know it.")
	case to < f.current(image) && kind == featureUpgrade:
		return fail("Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.")
	case to < f.least:
		return fail("This feature cannot be turned off.")
	}
	return ""
}

// describeFeatures fills in the features of an ApiVersions response. Before version 4, features with a minimum level of 0 are not
// listed as supported.
func (s *Service) describeFeatures(a *wire.ApiVersionsResponse, image *catalog.Image, version int16) {
	b := s.broker
	for _, f := range features {
		if f.name == level.Feature {
			f.max = int16(b.Store.SupportedLevel(b.Config.NodeID, 0))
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
