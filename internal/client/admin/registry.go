package admin

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// Registries are the addresses at which the brokers say that they serve the Schema Registry. From the client's machine, an address
// may lead to another server, or to none.
type Registries struct {
	ClusterID string
	Addresses []RegistryAddress
}

// RegistryAddress is one of Registries.
type RegistryAddress struct {
	URL *url.URL
	// Instance is what the server at the URL must send in adminapi.InstanceHeader when it asks for credentials.
	Instance string
}

// Registries asks every broker for the address of its registry. It needs no ACL. Kafka and older releases report none.
func (k Client) Registries(ctx context.Context) (Registries, error) {
	m, err := k.Admin.BrokerMetadata(ctx)
	if err != nil {
		return Registries{}, fmt.Errorf("fetching cluster metadata: %w", err)
	}
	reports := askEach(ctx, m.Brokers.NodeIDs(), func(ctx context.Context, id int32) (d adminapi.ClusterDetails, _ error) {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.UnknownTags.Set(adminapi.DetailsTag, []byte{1}) // true
		a, err := q.RequestWith(ctx, k.Kafka.Broker(int(id)))
		if err == nil {
			jsonOfTag(&a.UnknownTags, adminapi.DetailsTag, &d)
		}
		return d, err
	})
	found := Registries{ClusterID: m.Cluster}
	for _, b := range m.Brokers {
		announced := reports[b.NodeID].value.Registry
		if announced == nil {
			continue
		}
		for _, text := range announced.URLs {
			u, err := url.Parse(text)
			if err != nil {
				continue
			}
			// The advertised name is the one that resolves from here, and that a certificate has.
			if ip := net.ParseIP(u.Hostname()); ip.IsUnspecified() || u.Scheme == "https" {
				u.Host = net.JoinHostPort(b.Host, u.Port())
			}
			same := func(a RegistryAddress) bool { return *a.URL == *u && a.Instance == announced.Instance }
			if !slices.ContainsFunc(found.Addresses, same) {
				found.Addresses = append(found.Addresses, RegistryAddress{u, announced.Instance})
			}
		}
	}
	return found, nil
}
