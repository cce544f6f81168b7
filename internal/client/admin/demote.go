package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// Demotion is the result of demoting a broker, or of undoing that.
type Demotion struct {
	adminapi.Demotion
	// Leads counts the partitions that the broker leads, and OnlyReplica those of them that have no other replica.
	Leads       int `json:"leads"`
	OnlyReplica int `json:"onlyReplica"`
}

// demotionWait limits how long DemoteBroker waits for the leadership transfers, and demotionPoll is how often it checks.
const demotionWait, demotionPoll = 10 * time.Second, 100 * time.Millisecond

// DemoteBroker sets whether a broker gives up leadership. After a demotion it waits until the broker leads only partitions
// without another replica, or for demotionWait.
func (k Client) DemoteBroker(ctx context.Context, id int32, demoted bool) (*Demotion, error) {
	controller, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	state, err := Call(ctx, k, controller, adminapi.CallBrokerDemote, &adminapi.Demotion{Broker: id, Demoted: demoted})
	if err != nil {
		return nil, err
	}
	broker, deadline := k.responsive(ctx), time.Now().Add(min(demotionWait, k.timeout/2))
	for {
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
		if err != nil {
			return nil, fmt.Errorf("the change is recorded, but counting the broker's partitions failed: %w", err)
		}
		d := &Demotion{Demotion: *state}
		for _, t := range metadata.Topics {
			for _, p := range t.Partitions {
				d.count(p)
			}
		}
		if !demoted || d.Leads == d.OnlyReplica || time.Now().After(deadline) {
			return d, nil
		}
		time.Sleep(demotionPoll)
	}
}

func (d *Demotion) count(p kmsg.MetadataResponseTopicPartition) {
	if p.Leader != d.Broker {
		return
	}
	d.Leads++
	if len(p.Replicas) == 1 {
		d.OnlyReplica++
	}
}
