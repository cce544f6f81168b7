package wiring

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"millrace/node"
	"millrace/node/config"
)

// FillAdvertisedHosts applies Kafka's default for an empty host, the machine's name, to advertised addresses. In a cluster it
// also applies to a listener such as PLAINTEXT://:9092 that has no advertised address. A single broker needs none: it
// advertises the address that each client connected to.
func FillAdvertisedHosts(c *node.Config) error { return fillAdvertisedHosts(c, canonicalHostName) }

func fillAdvertisedHosts(c *node.Config, hostName func() (string, error)) error {
	const advertised = "advertised.listeners"
	entries := config.SplitList(c.Properties[advertised])
	inCluster := c.Join != nil || Founders(len(c.Peers), c.Properties) > 1
	if inCluster && c.Listen == "" && c.Advertise == "" {
		listeners, _ := config.Listeners(c.Properties) // the node reports invalid ones
		for _, l := range listeners {
			if l.Advertise == "" && strings.HasPrefix(l.Listen, ":") && l.Listen != ":0" {
				entries = append(entries, l.Name+"://"+l.Listen)
			}
		}
	}
	lacksHost := func(entry string) bool { return strings.Contains(entry, "://:") }
	if !slices.ContainsFunc(entries, lacksHost) && !strings.HasPrefix(c.Advertise, ":") {
		return nil
	}
	name, err := hostName()
	if err != nil {
		return fmt.Errorf("%w: an advertised address has no host, and the machine's name is unknown: %w", node.ErrConfig, err)
	}
	if strings.HasPrefix(c.Advertise, ":") {
		c.Advertise = name + c.Advertise
	}
	if len(entries) == 0 {
		return nil
	}
	c.Properties = maps.Clone(c.Properties)
	c.Properties[advertised] = strings.ReplaceAll(strings.Join(entries, ","), "://:", "://"+name+":")
	for i := range c.Listeners {
		c.Listeners[i].Advertise = config.Advertised(c.Properties, c.Listeners[i].Name)
	}
	return nil
}

// nameLookupTimeout limits the search for the fully qualified name.
const nameLookupTimeout = 10 * time.Second

// canonicalHostName returns the machine's name, fully qualified if its address resolves back to such a name, as a pod's does.
func canonicalHostName() (string, error) {
	name, err := os.Hostname()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), nameLookupTimeout)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, name)
	for _, address := range addresses {
		names, _ := net.DefaultResolver.LookupAddr(ctx, address)
		for _, full := range names {
			if full = strings.TrimSuffix(full, "."); strings.HasPrefix(full, name+".") {
				return full, nil
			}
		}
	}
	return name, nil
}
