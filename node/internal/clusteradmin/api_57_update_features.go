package clusteradmin

import (
	"fmt"
	"strings"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// updateFeatures finalizes feature levels for the cluster. It validates all updates before it applies any.
//
// Versions: 1 adds the upgrade type and validate_only; 2 has no results for single features.
func (s *Service) updateFeatures(c *core.Request, q *wire.UpdateFeaturesRequest) wire.Message {
	a := wire.NewUpdateFeaturesResponse()
	if a.ErrorCode, a.ErrorMessage = c.AuthorizeCluster(access.Alter); a.ErrorCode != wire.ErrNone {
		return a
	}
	image, deadline := c.LatestCatalog(), c.ChangeDeadline(q.TimeoutMs)
	for i := range q.FeatureUpdates {
		u := &q.FeatureUpdates[i]
		kind := u.UpgradeType
		if c.Version == 0 {
			kind = featureUpgrade
			if u.AllowDowngrade {
				kind = featureSafeDowngrade
			}
		}
		why := checkFeature(image, s.broker.Cluster.ControllerID(), u.Feature, u.MaxVersionLevel, kind)
		if why == "" && u.Feature == level.Feature {
			c.Blocked(func() { why = checkBrokerVersions(s.broker.Store, image, level.Level(u.MaxVersionLevel), deadline) })
		}
		if why != "" {
			a.ErrorCode = wire.ErrInvalidUpdateVersion
			a.ErrorMessage = core.NullString("The update failed for all features since the following feature had an error: " + why)
			return a
		}
	}
	for i := range q.FeatureUpdates {
		u := &q.FeatureUpdates[i]
		if !q.ValidateOnly {
			result := finalize(c, u.Feature, u.MaxVersionLevel, deadline)
			if a.ErrorCode, a.ErrorMessage = result.Error, core.NullString(result.Message); a.ErrorCode != wire.ErrNone {
				return a
			}
		}
		if c.Version < 2 {
			r := wire.NewUpdateFeaturesResponseUpdatableFeatureResult()
			r.Feature, r.ErrorMessage = u.Feature, core.NullString("NONE")
			a.Results = append(a.Results, r)
		}
	}
	return a
}

// finalize sets the level of a feature.
func finalize(c *core.Request, feature string, to int16, deadline host.Instant) catalog.Result {
	defer c.EndWait(c.BeginWait())
	if derivedFeature(feature) {
		return catalog.Result{}
	}
	if feature == level.Feature {
		before := c.Broker.Store.Catalog()
		result := c.Broker.Store.RaiseLevel(level.Level(to), deadline) // no ACL can have changed: there are none yet
		c.AuditCommand(before, catalog.SetFeature{Name: feature, Level: to}, result)
		return result
	}
	return c.ChangeCatalog(catalog.SetFeature{Name: feature, Level: to}, deadline, core.OnCluster(access.Alter))
}

// checkBrokerVersions returns, in Kafka's words, which brokers do not support a feature level, or "" if all do.
func checkBrokerVersions(set *store.Set, image *catalog.Image, to level.Level, deadline host.Instant) string {
	var behind []string
	for node := range image.Brokers.All {
		switch knows := set.SupportedLevel(int32(node), deadline); {
		case knows == 0:
			behind = append(behind, fmt.Sprintf("Broker %d cannot be asked which versions it supports: start it, or unregister it when it is gone for good.", node))
		case knows < to:
			behind = append(behind, fmt.Sprintf("Broker %d only supports versions %d-%d: upgrade it first.", node, level.One, knows))
		}
	}
	if len(behind) == 0 {
		return ""
	}
	return fmt.Sprintf("Invalid update version %d for feature %s. %s", to, level.Feature, strings.Join(behind, " "))
}
