package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/foreigntext"
	"millrace/internal/base/level"
)

// apiVersions asks a broker for its APIs and features.
func apiVersions(ctx context.Context, broker kmsg.Requestor) (*kmsg.ApiVersionsResponse, error) {
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "millrace", "1"
	return q.RequestWith(ctx, broker)
}

// supportedLevel returns the highest feature level that a broker supports, and whether it advertises one.
func supportedLevel(a *kmsg.ApiVersionsResponse) (int16, bool) {
	for _, f := range a.SupportedFeatures {
		if f.Name == level.Feature {
			return f.MaxVersion, true
		}
	}
	return int16(level.One), false
}

// LacksRequest reports whether err means that a broker does not advertise a request.
func LacksRequest(err error) bool { return foreigntext.IsBrokerTooOld(err) }

// ExplainLevel replaces the client library's "broker is too old" if the cause is an unfinished upgrade: a broker does not
// advertise the APIs of levels above the cluster's. Other errors are unchanged.
func (k Client) ExplainLevel(ctx context.Context, err error) error {
	if !LacksRequest(err) {
		return err
	}
	a, failed := apiVersions(ctx, k.Kafka)
	if failed != nil {
		return err
	}
	var l FeatureLevel
	l.record(a)
	at := level.Level(l.Current)
	if at == 0 || at >= level.Newest {
		return err
	}
	return &Error{Kind: Rejected, Message: fmt.Sprintf("this requires a higher feature level than the cluster's, which is %d", at),
		Hint: "once every broker runs this release, finish the upgrade with `" + level.Finish + "`"}
}
