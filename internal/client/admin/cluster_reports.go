package admin

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// brokerReport is what one broker says about itself.
type brokerReport struct {
	versions *kmsg.ApiVersionsResponse
	// details is empty for Kafka, for older releases, and without DESCRIBE on the cluster.
	details adminapi.ClusterDetails
}

// addReports adds the feature levels and details that the brokers report. A broker that does not respond is unreachable, even
// if it accepts connections.
func (d *Cluster) addReports(ctx context.Context, k Client) {
	reports := d.requestReports(ctx, k)
	var details []adminapi.BrokerDetails
	versions := map[int32]*kmsg.ApiVersionsResponse{}
	for i := range d.Brokers {
		b := &d.Brokers[i]
		r := reports[b.ID]
		if errors.Is(r.err, errNoResponse) && b.Error == "" {
			b.Error = r.err.Error()
		}
		b.Version, versions[b.ID] = r.value.details.Version, r.value.versions
		if details == nil || (b.ID == d.Controller && r.value.details.Brokers != nil) { // the controller's are the most recent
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

// requestReports asks the brokers that are not fenced. One that has dropped out of every ISR gets only probeTimeout.
func (d *Cluster) requestReports(ctx context.Context, k Client) map[int32]reply[brokerReport] {
	var working, suspects []int32
	for _, b := range d.Brokers {
		switch {
		case b.Fenced:
		case b.Replicas > 0 && b.InSync == 0:
			suspects = append(suspects, b.ID)
		default:
			working = append(working, b.ID)
		}
	}
	reports := askEach(ctx, working, k.requestReport)
	ctx, cancel := context.WithTimeout(ctx, 2*probeTimeout) // askEach takes half
	defer cancel()
	maps.Copy(reports, askEach(ctx, suspects, k.requestReport))
	return reports
}

func (k Client) requestReport(ctx context.Context, id int32) (r brokerReport, err error) {
	if r.versions, err = apiVersions(ctx, k.Kafka.Broker(int(id))); err != nil {
		return brokerReport{}, err
	}
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(adminapi.DetailsTag, []byte{1}) // true
	if a, err := q.RequestWith(ctx, k.Kafka.Broker(int(id))); err == nil {
		jsonOfTag(&a.UnknownTags, adminapi.DetailsTag, &r.details)
	}
	return r, nil
}
