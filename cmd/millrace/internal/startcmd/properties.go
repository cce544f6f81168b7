package startcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/kafkaimage"
	"millrace/cmd/millrace/internal/settings"
	"millrace/internal/base/human"
	"millrace/internal/system/textfile"
	"millrace/node/catalog"
	"millrace/node/config"
)

// properties merges the broker configs of the command line, the environment and the properties file, in that order of
// precedence. References to config providers are not resolved yet.
func (o options) properties() (*settings.Set, error) {
	set, file, err := o.merge()
	if err != nil {
		return nil, err
	}
	if err := o.checkMisnamed(set); err != nil {
		return nil, err
	}
	// As in Kafka, a value that is overridden need not be valid.
	maps.DeleteFunc(file, func(name, value string) bool {
		merged, kept := set.Values[name]
		return !kept || merged != value || (config.HasReference(value) && config.KafkaName(name))
	})
	if _, _, err := config.CheckProperties(file); err != nil {
		return nil, fmt.Errorf("--config %s: %w", o.config, err)
	}
	return set, nil
}

// merge is properties without the checks. It also returns the properties of the file.
func (o options) merge() (_ *settings.Set, file map[string]string, _ error) {
	if o.config != "" {
		text, err := textfile.Load(o.config)
		if err != nil {
			return nil, nil, fmt.Errorf("--config: %w", err)
		}
		if file, err = config.ParseProperties(text); err != nil {
			return nil, nil, fmt.Errorf("--config %s: %w", o.config, err)
		}
	}
	set, err := o.layer(file)
	return set, file, err
}

// checkMisnamed refuses the misnamed settings that would have changed something, and drops the others with a warning. It
// needs the merged configs, because the config that is meant may come from any source.
func (o options) checkMisnamed(set *settings.Set) error {
	check := func(name, value string) error {
		if config.MeansClusterID(name) && o.clusterID != "" && strings.TrimSpace(value) == o.clusterID {
			return nil
		}
		return config.CheckSetting(name, value, set.Values)
	}
	for _, v := range o.env.misnamed {
		if err := check(v.Name, v.Value); err != nil {
			return fmt.Errorf("%s: %w", v.Source, err)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(set.Values)) {
		if config.CheckMisnamed(name) == nil {
			continue
		}
		switch err := check(name, set.Values[name]); {
		case err == nil:
			set.Drop(name, "it is not a broker config, and the one that it means has this value already")
		case set.Source(name) == o.config:
			return fmt.Errorf("--config %s: %w%s", o.config, err, o.misspelledData(map[string]string{name: set.Values[name]}))
		default:
			return fmt.Errorf("%s %s: %w", set.Source(name), name, err)
		}
	}
	return nil
}

// layer puts the broker configs of the environment and of the command line over those of the properties file.
func (o options) layer(file map[string]string) (*settings.Set, error) {
	set := settings.New()
	set.Unused = slices.Clone(o.env.unused)
	for name, value := range file {
		set.Put(name, value, o.config)
	}
	variables := slices.Concat(o.env.kafka.Configs(), o.env.configs)
	listeners := settings.ListenerNames(file["listeners"])
	for _, v := range variables {
		if v.Name == "listeners" || v.Name == "advertised.listeners" {
			listeners = append(listeners, settings.ListenerNames(v.Value)...)
		}
	}
	for _, v := range variables {
		set.Put(settings.MatchListener(v.Name, listeners), v.Value, v.Source)
	}
	if o.walDir != "" {
		set.Put(config.WALDir, o.walDir, o.env.flagLabel("wal-dir"))
	}
	return set, o.applyOverrides(set)
}

func (o options) applyOverrides(set *settings.Set) error {
	for _, override := range o.overrides {
		name, value, ok := strings.Cut(override, "=")
		name = strings.TrimSpace(name)
		if !ok {
			return fmt.Errorf("--override %s: not NAME=VALUE", override)
		}
		// checkMisnamed judges a misnamed one, once all overrides are known.
		if _, inFile := set.Values[name]; !inFile && !config.KafkaName(name) && config.CheckMisnamed(name) == nil {
			if meant := config.Nearest(name, config.Names(config.BrokerKeys())); meant != "" {
				return fmt.Errorf("--override %s: unknown broker config; did you mean %s?", name, meant)
			}
			return fmt.Errorf("--override %s: unknown broker config; see `millrace config names broker`", name)
		}
		plain, err := human.ConfigValue(name, value)
		if err != nil {
			return fmt.Errorf("--override %w", err)
		}
		set.Put(name, plain, o.env.flagLabel("override"))
	}
	return nil
}

// resolveProviders replaces the references to config providers.
func resolveProviders(given map[string]string) (config.Resolved, error) {
	return config.ResolveProviders(given, config.Sources{ReadFile: textfile.Load, LookupEnv: os.LookupEnv})
}

// resolveProperties is resolveProviders and checkResolved.
func resolveProperties(given map[string]string) (config.Resolved, error) {
	r, err := resolveProviders(given)
	if err != nil {
		return r, err
	}
	return r, checkResolved(r)
}

// checkResolved trims the values as Kafka does, and checks them. Passwords are left to their readers.
func checkResolved(r config.Resolved) error {
	for name, value := range r.Properties {
		if k := config.BrokerKey(name); k != nil && !k.Sensitive() {
			r.Properties[name] = strings.TrimSpace(value)
		}
	}
	_, _, err := config.CheckProperties(r.Properties)
	if err == nil {
		err = config.CheckSecurity(r.Properties)
	}
	return r.Secrets.Hide(err)
}

// configured is the result of merging all sources.
type configured struct {
	set     *settings.Set
	derived kafkaimage.Derived
	// users are the initial users of a new cluster.
	users []catalog.User
	// secrets came from config providers, and are kept out of errors.
	secrets config.Secrets
}

// configure returns the broker configs from all sources and the first users of a new cluster, and chooses the data directory.
func (o *options) configure() (c configured, err error) {
	if c.set, err = o.properties(); err != nil {
		return c, err
	}
	if c.users, err = o.applySecure(c.set); err != nil {
		return c, err
	}
	r, err := resolveProviders(c.set.Values)
	if err != nil {
		return c, err
	}
	unresolved := c.set.Values
	c.set.Values, c.secrets = r.Properties, r.Secrets
	if c.derived, err = o.env.kafka.Complete(c.set, o.given(c.set)); err != nil {
		return c, err
	}
	if err := checkResolved(r); err != nil {
		return c, nameVariable(err, c.set)
	}
	if o.data, err = o.chooseData(r.Properties, unresolved); err != nil {
		return c, err
	}
	o.reportOverridden(c.set)
	o.dataSource = o.sourceOfData(c.set)
	if err := o.placeData(c.set); err != nil {
		return c, err
	}
	if err := o.checkAdvertised(c.set); err != nil {
		return c, err
	}
	o.adoptIdentity(c.set, &c.derived)
	if err := refuseFaultData(o.data); err != nil || cli.HoldsData(o.data) {
		return c, err
	}
	return c, r.Unused
}

// nameVariable adds to the error of an invalid value which variable has it.
func nameVariable(err error, set *settings.Set) error {
	if invalid, ok := errors.AsType[*config.Invalid](err); ok && settings.IsVariable(set.Source(invalid.Name)) {
		return fmt.Errorf("%s: %w", set.Source(invalid.Name), err)
	}
	return err
}

// sourceOfData names what dataDirectory has used.
func (o options) sourceOfData(set *settings.Set) string {
	switch {
	case o.dataGiven:
		return cmp.Or(o.env.flagSources["data"], commandLine)
	case set.Get("log.dirs") != "":
		return set.Source("log.dirs")
	}
	return cmp.Or(set.Source("log.dir"), "default")
}
