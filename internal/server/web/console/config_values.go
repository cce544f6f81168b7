package console

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node/config"
)

// allConfigs returns every config of a resource, by name. DescribeConfigs alone leaves out the unset ones that Kafka
// does not list, such as Millrace's own.
func (q *request) allConfigs(k admin.Client, r admin.ConfigResource) ([]admin.Config, error) {
	configs, err := q.describeConfigs(k, r)
	if err != nil {
		return nil, err
	}
	if r.ConfigKind.Name == "brokers" {
		inherited, err := q.withoutDynamicConfigs(k)
		if err != nil {
			return nil, err
		}
		configs = append(configs, inherited...)
	} else {
		for i := range r.Keys {
			configs = append(configs, unsetConfig(r, &r.Keys[i]))
		}
	}
	for i := range configs {
		configs[i].Documentation = strings.Replace(configs[i].Documentation, "; described only if set", "", 1)
	}
	// The sort is stable, so that a config that the broker has described is the one that stays.
	slices.SortStableFunc(configs, func(a, b admin.Config) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(configs, func(a, b admin.Config) bool { return a.Name == b.Name }), nil
}

func unsetConfig(r admin.ConfigResource, key *config.Key) admin.Config {
	c := admin.Config{Name: key.Name, Source: config.DefaultSource.String(), Type: key.Kind.String(),
		ReadOnly: key.Fixed, Documentation: key.Doc}
	switch {
	case key.Name == admin.ProtectionConfig:
		c.Value = new(strconv.FormatBool(admin.ProtectedByDefault(r.Name)))
	case !key.Null:
		c.Value = &key.Default
	}
	return c
}

// withoutDynamicConfigs returns the broker configs that can be set at runtime, with the values that this broker has if
// they are not: those of its properties, or the defaults.
func (q *request) withoutDynamicConfigs(k admin.Client) ([]admin.Config, error) {
	r := brokerResource(q.server.Broker().NodeID())
	own, err := k.DescribeConfigs(q.ctx, r, nil)
	if err != nil {
		return nil, err
	}
	var configs []admin.Config
	for i := range r.Keys {
		if r.Keys[i].Fixed {
			continue
		}
		c := unsetConfig(r, &r.Keys[i])
		if at := slices.IndexFunc(own, func(described admin.Config) bool { return described.Name == c.Name }); at >= 0 {
			c.Fallback = own[at].Fallback
			for _, s := range own[at].Synonyms {
				if s.Name == c.Name && s.Source == config.StaticSource.String() {
					c.Value, c.Source = s.Value, s.Source
				}
			}
		}
		configs = append(configs, c)
	}
	return configs, nil
}

// findConfig returns the config that the route names.
func (q *request) findConfig(k admin.Client, r admin.ConfigResource) (admin.Config, error) {
	configs, err := q.allConfigs(k, r)
	if err != nil {
		return admin.Config{}, err
	}
	name := q.name("config")
	i := slices.IndexFunc(configs, func(c admin.Config) bool { return c.Name == name })
	known := slices.Contains(config.Names(r.Keys), name)
	switch {
	case i >= 0 && !configs[i].ReadOnly:
		return configs[i], nil
	case i >= 0 || known:
		return admin.Config{}, &problem{http.StatusUnprocessableEntity, "`" + name + "` cannot be changed at runtime",
			"set it in the broker's properties, and restart the broker"}
	}
	return admin.Config{}, &problem{Status: http.StatusNotFound, Message: "there is no config `" + name + "`"}
}
