package core

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"millrace/internal/base/address"
	"millrace/node/config"
	"millrace/node/host"
)

// properties merges Config with its properties in both directions. Fields of Config take precedence.
func (c *Config) properties(h host.Host) (config.Map, error) {
	known, unknown, err := config.CheckProperties(c.Properties)
	if err != nil {
		return nil, err
	}
	if err := config.CheckSecurity(c.Properties); err != nil {
		return nil, err
	}
	warnIgnored(h, config.Unheard(c.Properties, unknown))
	if c.NodeID == 0 {
		c.NodeID = 1
		for _, name := range []string{"broker.id", "node.id"} {
			if v, ok := known[name]; ok {
				if n, _ := strconv.ParseInt(v, 10, 32); n >= 0 { // an older file may say broker.id=-1: any
					c.NodeID = int32(n)
				}
			}
		}
	}
	if err := c.fillListeners(c.Properties); err != nil {
		return nil, err
	}
	if err := c.checkAnonymous(h); err != nil {
		return nil, err
	}
	if c.Rack == "" {
		c.Rack = known["broker.rack"]
	}
	if c.Machine == "" {
		c.Machine = known["broker.machine"]
	}
	if err := c.takeVoters(known); err != nil {
		return nil, err
	}
	if err := c.applyPin(); err != nil {
		return nil, err
	}
	if err := c.checkReplacement(config.Layers{Static: config.Map(known)}); err != nil {
		return nil, err
	}
	if err := c.checkFirstStart(h, known); err != nil {
		return nil, err
	}
	if err := c.checkCluster(); err != nil {
		return nil, err
	}
	if err := c.checkStrict(); err != nil {
		return nil, err
	}
	known["node.id"] = strconv.Itoa(int(c.NodeID))
	known["broker.id"] = known["node.id"]
	listen, advertised := formatListeners(c.Listeners)
	known["listeners"] = listen
	if c.Rack != "" {
		known["broker.rack"] = c.Rack
	}
	if c.Machine != "" {
		known["broker.machine"] = c.Machine
	}
	if advertised != "" {
		known["advertised.listeners"] = advertised
	}
	if c.DataDir != "" {
		known["log.dirs"] = c.DataDir
	}
	if c.SegmentBytes > 0 {
		known["log.segment.bytes"] = strconv.FormatInt(c.SegmentBytes, 10)
	}
	return config.Map(known), nil
}

// takeVoters fills Peers and PeerListen from controller.quorum.voters and the controller listener, unless Peers are given.
func (c *Config) takeVoters(known map[string]string) error {
	if len(c.Peers) > 0 {
		return nil
	}
	for _, v := range config.SplitList(known["controller.quorum.voters"]) {
		p, err := address.ParsePeer(v)
		if err != nil {
			return fmt.Errorf("%w: controller.quorum.voters: %w", ErrConfig, err)
		}
		c.Peers = append(c.Peers, p)
	}
	if own := config.ControllerAddresses("listeners", known); len(c.Peers) > 0 && known["controller.listener.names"] != "" && len(own) > 0 {
		c.PeerListen = cmp.Or(c.PeerListen, own[0])
	}
	return nil
}

// warnIgnored logs the properties that are ignored.
func warnIgnored(h host.Host, names []string) {
	var security, kafkas, others []string
	for _, name := range names {
		switch {
		case config.Security(name):
			security = append(security, name)
		case name == "log.dir": // read where the data directory is chosen
		case config.KafkaName(name):
			kafkas = append(kafkas, name)
		default:
			others = append(others, name)
		}
	}
	if len(security) > 0 {
		h.Log.Warn("security settings have no effect: no listener and no authorizer needs them", "names", strings.Join(security, " "))
	}
	if len(kafkas) > 0 {
		h.Log.Warn("ignoring Kafka configs that do not apply", "names", strings.Join(kafkas, " "))
	}
	if len(others) > 0 {
		h.Log.Warn("ignoring unknown configs", "names", strings.Join(others, " "))
	}
}
