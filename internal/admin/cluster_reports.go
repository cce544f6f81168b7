package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

// brokerReport is what one broker says about itself.
type brokerReport struct {
	versions *kmsg.ApiVersionsResponse
	// details is empty for Kafka, for older releases, and without DESCRIBE on the cluster.
	details node.ClusterDetails
}

// addReports adds the feature levels and details that the brokers report. A broker that does not respond is unreachable, even
// if it accepts connections.
func (d *Cluster) addReports(ctx context.Context, k Client) {
	var ids []int32
	for _, b := range d.Brokers {
		if !b.Fenced {
			ids = append(ids, b.ID)
		}
	}
	reports := askEach(ctx, ids, k.requestReport)
	var details []node.BrokerDetails
	versions := map[int32]*kmsg.ApiVersionsResponse{}
	for i := range d.Brokers {
		b := &d.Brokers[i]
		r := reports[b.ID]
		if errors.Is(r.err, errNoResponse) && b.Error == "" {
			b.Error = r.err.Error()
		}
		b.Version, versions[b.ID] = r.value.details.Version, r.value.versions
		if details == nil || b.ID == d.Controller && r.value.details.Brokers != nil { // the controller's are the most recent
			details = r.value.details.Brokers
		}
	}
	for _, known := range details {
		if i := slices.IndexFunc(d.Brokers, func(b Broker) bool { return b.ID == known.Broker }); i >= 0 {
			d.Brokers[i].Peer, d.Brokers[i].Draining = known.Peer, known.Draining
		}
	}
	d.Level = featureLevel(d.Brokers, versions)
}

func (k Client) requestReport(ctx context.Context, id int32) (r brokerReport, err error) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "millrace", "1"
	if r.versions, err = versions.RequestWith(ctx, k.Kafka.Broker(int(id))); err != nil {
		return brokerReport{}, err
	}
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(node.DetailsTag, []byte{1}) // true
	if a, err := q.RequestWith(ctx, k.Kafka.Broker(int(id))); err == nil {
		jsonOfTag(&a.UnknownTags, node.DetailsTag, &r.details)
	}
	return r, nil
}
