package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/system/ctxtime"
	"millrace/node/catalog"
)

// BrokerHealth lets StopCheck embed a health.Broker without hiding its field Broker.
type BrokerHealth = health.Broker

// StopCheck reports whether a broker can stop without downtime.
type StopCheck struct {
	BrokerHealth
	// Accepted are the blockers that --allow-downtime has waived.
	Accepted []health.Problem `json:"accepted,omitempty"`
}

// CheckStop decides from a health report whether a broker can stop. allowDowntime waives the blockers that waiting cannot clear.
func CheckStop(h *health.Report, id int32, allowDowntime bool) (StopCheck, error) {
	i := slices.IndexFunc(h.Brokers, func(b health.Broker) bool { return b.Broker == id })
	if i < 0 {
		return StopCheck{}, &Error{Kind: NotFound, Message: fmt.Sprintf("broker %d does not exist", id), Hint: "see `millrace cluster describe`"}
	}
	check := StopCheck{BrokerHealth: h.Brokers[i]}
	check.Blockers = []health.Problem{}
	for _, p := range h.Brokers[i].Blockers {
		if p.Unavoidable && allowDowntime {
			check.Accepted = append(check.Accepted, p)
		} else {
			check.Blockers = append(check.Blockers, p)
		}
	}
	check.CanStop = len(check.Blockers) == 0
	return check, nil
}

// Drain is the result of starting or cancelling a drain.
type Drain struct {
	Broker     int32 `json:"broker"`
	Draining   bool  `json:"draining"`
	Partitions int   `json:"partitions"`
	DryRun     bool  `json:"dryRun"`
	// Off is the reason why the balancer is not running, which delays the drain.
	Off string `json:"off,omitempty"`
}

// DrainBroker starts draining a broker, or with undo stops that. With dry it only validates the change.
func (k Client) DrainBroker(ctx context.Context, id int32, undo, dry bool) (*Drain, error) {
	report, asked, err := k.Balance(ctx)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(report.Brokers, func(b adminapi.BrokerLoad) bool { return b.Node == id })
	if at < 0 && len(report.Brokers) > 0 {
		return nil, &Error{Kind: NotFound, Message: fmt.Sprintf("broker %d does not exist", id), Hint: "see `millrace cluster describe`"}
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = dry
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(id))
	change := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	change.Name, change.Value = catalog.DrainConfig, new("true")
	if undo {
		change.Op, change.Value = kmsg.IncrementalAlterConfigOpDelete, nil
	}
	r.Configs = append(r.Configs, change)
	q.Resources = append(q.Resources, r)
	response, err := k.Kafka.Broker(int(asked)).RetriableRequest(ctx, q) // any broker: this one may be down
	if err != nil {
		return nil, fmt.Errorf("draining broker %d: %w", id, err)
	}
	for _, r := range response.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, cannotDrain(id, err, r.ErrorMessage)
		}
	}
	d := Drain{Broker: id, Draining: !undo, DryRun: dry, Off: report.Off}
	if at >= 0 {
		d.Partitions = report.Brokers[at].Partitions
	}
	return &d, nil
}

// cannotDrain explains a rejected drain.
func cannotDrain(id int32, err error, detail *string) error {
	var code *kerr.Error
	if detail == nil || !errors.As(err, &code) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	if kerr.IsRetriable(err) {
		return &Error{Kind: Timeout, Code: code.Message, Message: fmt.Sprintf("broker %d is not draining yet: %s", id, *detail), Hint: "try again in a moment"}
	}
	return &Error{Kind: Rejected, Code: code.Message, Message: fmt.Sprintf("broker %d cannot be drained: %s", id, *detail),
		Hint: "add a broker or delete unneeded data first; see `millrace balance status`"}
}

// UnregisterBroker permanently retires a broker's data directory. How is adminapi.GoneForGood to remove the broker, or
// adminapi.GoneForReplace to let it rejoin with an empty directory.
func (k Client) UnregisterBroker(ctx context.Context, id int32, how byte, note Notify) error {
	if err := k.AwaitFenced(ctx, id, note); err != nil {
		return err
	}
	q := kmsg.NewPtrUnregisterBrokerRequest()
	q.BrokerID = id
	q.UnknownTags.Set(adminapi.TellTag, []byte{how})
	a, err := k.retryUnregister(ctx, q, note)
	if err != nil {
		return fmt.Errorf("unregistering broker %d: %w", id, err)
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		f := &Error{Kind: Rejected, Message: err.Error(), Hint: "see `millrace cluster describe`"}
		if a.ErrorMessage != nil && *a.ErrorMessage != "" {
			f.Message = *a.ErrorMessage
		}
		if errors.Is(err, kerr.RequestTimedOut) {
			f.Kind, f.Hint = Timeout, "repeat the command to keep waiting; `millrace cluster describe` shows which brokers are up"
		}
		return f
	}
	return nil
}

// retryUnregister repeats the request while the controller quorum is being reconfigured, and reports the wait once.
func (k Client) retryUnregister(ctx context.Context, q *kmsg.UnregisterBrokerRequest, note Notify) (*kmsg.UnregisterBrokerResponse, error) {
	for began, waited := time.Now(), false; ; waited = true {
		a, err := q.RequestWith(ctx, k.Kafka)
		switch {
		case err != nil:
			return nil, err
		case waited && a.ErrorCode == kerr.BrokerIDNotRegistered.Code: // the previous request succeeded
			a.ErrorCode = 0
			return a, nil
		case a.ErrorCode != kerr.RequestTimedOut.Code || time.Since(began) >= k.timeout/2:
			return a, nil
		case !waited && a.ErrorMessage != nil:
			note("waiting: %s", *a.ErrorMessage)
		}
	}
}

// responds reports whether a broker responds to a request. Accepting a connection proves nothing behind a port mapping or a
// load balancer.
func (k Client) responds(ctx context.Context, id int32) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := k.Kafka.Broker(int(id)).Request(ctx, kmsg.NewPtrApiVersionsRequest())
	return err == nil
}

// AwaitFenced waits until the cluster has fenced an unreachable broker: immediately after a graceful shutdown, and after a
// timeout following a crash. It returns at once if the broker responds.
func (k Client) AwaitFenced(ctx context.Context, id int32, note Notify) error {
	for began, noted := time.Now(), false; time.Since(began) < k.timeout-replyMargin; {
		d, err := k.listBrokers(ctx)
		if err != nil {
			return err
		}
		d.Brokers = slices.DeleteFunc(d.Brokers, func(b Broker) bool { return b.ID != id || b.Fenced })
		d.probe(ctx)
		if len(d.Brokers) == 0 || (d.Brokers[0].Error == "" && k.responds(ctx, id)) {
			return nil // nothing to wait for: the cluster decides
		}
		if !noted {
			noted = true
			note("broker %d is unreachable; waiting until the cluster fences it", id)
		}
		if err := ctxtime.Sleep(ctx, 300*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
