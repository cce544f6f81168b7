package startcmd

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"millrace/node/config"
)

// refusal anticipates, for --print-config, the checks of the start that files for Kafka's images commonly fail. The node makes
// them itself only once it has opened its data directory.
func (p setup) refusal() error {
	var level slog.Level
	if err := level.UnmarshalText([]byte(p.options.logLevel)); err != nil {
		return fmt.Errorf("--log-level: %w", err)
	}
	listeners, err := config.Listeners(p.config.Properties)
	if err != nil {
		return err
	}
	for _, l := range listeners {
		if p.config.Listen != "" && l.Protocol != config.Plaintext {
			return fmt.Errorf("%s conflicts with the listener %s, which uses %v: remove one of them", p.options.env.flagLabel("listen"), l.Name, l.Protocol)
		}
	}
	if p.options.holdsOwnData(p.options.data) {
		return nil
	}
	for _, t := range p.config.Topics {
		for name, value := range t.Configs {
			if _, err := config.TopicKey(name).Canonical(value); err != nil {
				return fmt.Errorf("the topic %s: %w", t.Name, err)
			}
		}
	}
	return p.firstStartRefusal()
}

// firstStartRefusal checks what only a new broker refuses.
func (p setup) firstStartRefusal() error {
	for _, name := range slices.Sorted(maps.Keys(p.set.Values)) {
		if why := config.Unsupported(name, p.set.Values[name]); why != "" {
			return p.secrets.Hide(errors.New(why))
		}
	}
	const remedy = "make one, three or five brokers the voters in controller.quorum.voters, with process.roles=broker,controller"
	roles, byFlags := p.set.Get("process.roles"), p.options.given(p.set).Cluster
	if roles == "controller" || (roles == "broker" && !byFlags) {
		return fmt.Errorf("%s: there are no dedicated controllers; %s", p.set.Label("process.roles"), remedy)
	}
	if p.set.Get("zookeeper.connect") == "" || byFlags || p.set.Get("controller.quorum.voters") != "" {
		return nil
	}
	return fmt.Errorf("%s: ZooKeeper is not used, so this broker would form a cluster of its own; for a single broker, "+
		"remove the setting; otherwise %s", p.set.Label("zookeeper.connect"), remedy)
}
