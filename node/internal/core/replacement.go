package core

import (
	"fmt"
	"slices"

	"millrace/internal/base/address"
	"millrace/node/config"
	"millrace/node/store"
)

// checkReplacement refuses automatic replacement for a broker that could not use it. Because it needs a pinned broker, an
// empty directory never creates a cluster while it is on.
func (c *Config) checkReplacement(static config.Layers) error {
	lacks := ""
	switch {
	case !static.Bool(config.AutoReplace):
		return nil
	case !c.Pinned:
		lacks = "the id of the existing cluster: pass --cluster-id, or leave the setting out until a new cluster has formed"
	case c.Join == nil && len(c.Peers) <= 1:
		lacks = "other brokers to ask: pass --peers, or --join and --node-id"
	case c.given != nil:
		lacks = "the id of this broker, which an empty directory does not have: pass --node-id"
	case c.CheckMounts == nil:
		lacks = "a data directory on Linux: elsewhere an empty volume cannot be told from one that is not mounted"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s needs %s", ErrConfig, config.AutoReplace, lacks)
}

// awaitReplacement waits while the cluster has another data directory under the id of this empty broker, if automatic
// replacement is on. It reports whether the broker must then join.
func (b *Broker) awaitReplacement(o store.JoinOptions) (mustJoin bool, err error) {
	c, static := &b.Config, config.Layers{Static: b.Static}
	if !static.Bool(config.AutoReplace) {
		return false, nil
	}
	return store.AwaitReplacement(b.Host, store.ReplacementOptions{
		JoinOptions: o, Delay: static.Duration(config.AutoReplaceDelay), CheckMounts: c.CheckMounts, DataDir: c.DataDir, Blocked: c.Blocked,
	})
}

// contacts returns the brokers through which an empty directory joins: those of Join, or else the other Peers.
func (c *Config) contacts() ([]address.Peer, error) {
	if c.Join != nil {
		return c.Join()
	}
	return slices.DeleteFunc(slices.Clone(c.Peers), func(p address.Peer) bool { return p.Node == c.NodeID }), nil
}
