package node

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// finish asks a broker to raise the cluster's level, and returns why it refuses.
func finish(t *testing.T, b *Broker, to level.Level) string {
	t.Helper()
	q := wire.NewUpdateFeaturesRequest()
	u := wire.NewUpdateFeaturesRequestFeatureUpdateKey()
	u.Feature, u.MaxVersionLevel = level.Feature, int16(to)
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	r := dialRaw(t, b)
	defer r.conn.Close()
	a := ask[*wire.UpdateFeaturesResponse](r, q, 1)
	if a.ErrorCode == wire.ErrNone {
		return ""
	}
	return *a.ErrorMessage
}

// finalizedLevel is the cluster's level as ApiVersions tells it.
func finalizedLevel(t *testing.T, b *Broker) level.Level {
	t.Helper()
	q := wire.NewApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "test", "1"
	r := dialRaw(t, b)
	defer r.conn.Close()
	for _, f := range ask[*wire.ApiVersionsResponse](r, q, 3).FinalizedFeatures {
		if f.Name == level.Feature {
			return level.Level(f.MaxVersionLevel)
		}
	}
	return 0
}

// TestAnUpgradeIsFinishedOnce: as long as a broker runs an older program, or cannot be asked, the level stays, and the refusal
// names the broker.
func TestAnUpgradeIsFinishedOnce(t *testing.T) {
	nodes := startCluster(t, 3, nil, func(c *Config) {
		if c.NodeID == 3 {
			c.Level = level.Oldest
		}
	})
	first := nodes[0].Broker
	if at := finalizedLevel(t, first); at != level.Oldest {
		t.Fatalf("a cluster with an older program begins at level %d", at)
	}
	if why := finish(t, first, level.Newest); !strings.Contains(why, "Broker 3 only supports versions 1-13") {
		t.Errorf("with an older program: %q", why)
	}
	if why := finish(t, first, level.Newest+1); !strings.Contains(why, "only supports versions 1-") {
		t.Errorf("a level that nobody knows: %q", why)
	}
	nodes[2].stop()
	if why := finish(t, first, level.Newest); !strings.Contains(why, "Broker 3 cannot be asked") {
		t.Errorf("with a broker that is down: %q", why)
	}
	nodes[2].config.Level = 0
	nodes[2].start(t)
	eventually(t, 10*time.Second, func() string { return finish(t, first, level.Newest) })
	for _, n := range nodes {
		eventually(t, 10*time.Second, func() string {
			if finalizedLevel(t, n.Broker) == level.Newest {
				return ""
			}
			return "a node does not see the finish"
		})
	}
	if why := finish(t, nodes[2].Broker, level.Oldest); !strings.Contains(why, "never falls") {
		t.Errorf("back to the older level: %q", why)
	}
}
