package console

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
)

// allBrokers takes the place of a broker's ID in the addresses of the cluster's defaults.
const allBrokers = "all"

func brokerConfigRoutes() []route {
	return append(formRoutes("brokers/{broker}/configs/{config}", withAdmin(editBrokerConfig)),
		route{pattern: "GET brokers/{broker}/configs", handler: withAdmin(showBrokerConfigs)})
}

func brokerResource(id int32) admin.ConfigResource {
	r, _ := admin.ParseConfigResource([]string{"broker", fmt.Sprint(id)}) // it has a kind and a name
	return r
}

// brokerConfigsPage returns the page about the configs of the route's broker, or of all brokers, and their resource.
func brokerConfigsPage(q *request) (p *page, r admin.ConfigResource, err error) {
	if err := q.require(access.DescribeConfigs, access.Cluster, access.ClusterName); err != nil {
		return nil, r, err
	}
	p = brokersPage("Configs", "", nil)
	p.Refresh = 0
	if q.name("broker") == allBrokers {
		p.Title = "Configs of all brokers"
		p.Summary = fmt.Sprintf("A value that is set for one broker overrides these. "+
			"Static values are those of broker %d, and others may differ.", q.server.Broker().NodeID())
		r, err = admin.ParseConfigResource([]string{"brokers"})
		return p, r, err
	}
	id, err := strconv.ParseInt(q.name("broker"), 10, 32)
	if _, known := node.Newest(q.server.Broker()).Broker(int32(id)); err != nil || !known {
		return nil, r, errNoPage
	}
	p.Title = fmt.Sprintf("Configs of broker %d", id)
	p.Summary = "A config without an Edit button changes only with the broker’s properties and a restart."
	return p, brokerResource(int32(id)), nil
}

func showBrokerConfigs(q *request, k admin.Client) (*page, error) {
	p, r, err := brokerConfigsPage(q)
	if err != nil {
		return nil, err
	}
	list := &configList{}
	if q.may(access.AlterConfigs, access.Cluster, access.ClusterName) {
		list.edit = link("brokers", q.name("broker"), "configs")
	} else if r.Name != "" {
		p.Summary = ""
	}
	list.Scopes = []scope{{"All brokers", link("brokers", allBrokers, "configs"), r.Name == ""}}
	for id := range node.Newest(q.server.Broker()).Brokers.All {
		name := fmt.Sprint(id)
		list.Scopes = append(list.Scopes, scope{"Broker " + name, link("brokers", name, "configs"), r.Name == name})
	}
	configs, err := q.allConfigs(k, r)
	if down, ok := errors.AsType[brokerDownError](err); ok {
		list.Warning = down.Error() + "; these are only the ones that were set for it at runtime"
		list.edit, p.Summary = "", ""
		configs, err = q.storedConfigs(r), nil
	}
	if err != nil {
		return nil, err
	}
	return list.show(q, p, configs)
}

// brokerDownError has the ID of a broker whose configs are unknown, since only it has its properties.
type brokerDownError string

func (id brokerDownError) Error() string {
	return "broker " + string(id) + " is down or does not respond, and only it can report and change its configs"
}

// brokerConfigsTimeout leaves time for the page if the broker hangs and is not fenced yet.
const brokerConfigsTimeout = 3 * time.Second

// describeConfigs is admin.Client.DescribeConfigs, which fails with a brokerDownError instead of waiting for a broker.
func (q *request) describeConfigs(k admin.Client, r admin.ConfigResource) ([]admin.Config, error) {
	if r.ConfigKind.Name != "broker" || r.Name == fmt.Sprint(q.server.Broker().NodeID()) {
		return k.DescribeConfigs(q.ctx, r, nil)
	}
	ctx, cancel := context.WithTimeout(q.ctx, brokerConfigsTimeout)
	defer cancel()
	configs, err := k.DescribeConfigs(ctx, r, nil)
	if _, refused := errors.AsType[*admin.Error](err); err != nil && !refused {
		return nil, brokerDownError(r.Name)
	}
	return configs, err
}

// storedConfigs returns the configs that the cluster metadata has for one broker.
func (q *request) storedConfigs(r admin.ConfigResource) (configs []admin.Config) {
	stored := admin.BrokerOverrides(node.Newest(q.server.Broker()), r.Name)
	for i := range r.Keys {
		if value, isSet := stored.Get(r.Keys[i].Name); isSet && !r.Keys[i].Sensitive() {
			c := unsetConfig(r, &r.Keys[i])
			c.Value, c.Source = &value, config.BrokerSource.String()
			configs = append(configs, c)
		}
	}
	return configs
}

func editBrokerConfig(q *request, k admin.Client) (*page, error) {
	p, r, err := brokerConfigsPage(q)
	if err == nil {
		err = q.require(access.AlterConfigs, access.Cluster, access.ClusterName)
	}
	if err != nil {
		return nil, err
	}
	now, err := q.findConfig(k, r)
	if err != nil {
		return nil, err
	}
	back := link("brokers", q.name("broker"), "configs")
	p.Crumbs = []anchor{{Label: "Brokers", URL: link("brokers")}}
	return editConfig(q, k, p.below(now.Name, back), r, now, back)
}
