package node

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
)

// updateFeatures finalizes levels of features for the whole cluster, all that the request names or none.
//
// Versions: 1 tells the kind of update and can ask for validation only; 2 answers no results of single features.
func (b *Broker) updateFeatures(c *call, q *wire.UpdateFeaturesRequest) wire.Message {
	a := wire.NewUpdateFeaturesResponse()
	if a.ErrorCode, a.ErrorMessage = c.deniedCluster(access.Alter); a.ErrorCode != wire.ErrNone {
		return a
	}
	image, deadline := c.newestCatalog(), c.changeDeadline(q.TimeoutMs)
	for i := range q.FeatureUpdates {
		u := &q.FeatureUpdates[i]
		kind := u.UpgradeType
		if c.Version == 0 {
			kind = featureUpgrade
			if u.AllowDowngrade {
				kind = featureSafeDowngrade
			}
		}
		why := checkFeature(image, b.cluster.controller(), u.Feature, u.MaxVersionLevel, kind)
		if why == "" && u.Feature == level.Feature {
			c.blocked(func() { why = checkPrograms(b.set, image, level.Level(u.MaxVersionLevel), deadline) })
		}
		if why != "" {
			a.ErrorCode = wire.ErrInvalidUpdateVersion
			a.ErrorMessage = text("The update failed for all features since the following feature had an error: " + why)
			return a
		}
	}
	for i := range q.FeatureUpdates {
		u := &q.FeatureUpdates[i]
		if !q.ValidateOnly {
			result := c.finalize(u.Feature, u.MaxVersionLevel, deadline)
			if a.ErrorCode, a.ErrorMessage = result.Error, text(result.Message); a.ErrorCode != wire.ErrNone {
				return a
			}
		}
		if c.Version < 2 {
			r := wire.NewUpdateFeaturesResponseUpdatableFeatureResult()
			r.Feature, r.ErrorMessage = u.Feature, text("NONE")
			a.Results = append(a.Results, r)
		}
	}
	return a
}

// finalize gives a feature a level.
func (c *call) finalize(feature string, to int16, deadline host.Instant) catalog.Result {
	defer c.endWait(c.beginWait())
	if feature == level.Feature {
		before := c.broker.set.Catalog()
		result := c.broker.set.Raise(level.Level(to), deadline) // there are no entries yet that could have changed
		c.changed(before, catalog.SetFeature{Name: feature, Level: to}, result)
		return result
	}
	return c.change(catalog.SetFeature{Name: feature, Level: to}, deadline, onCluster(access.Alter))
}
