package groups

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/net/wire"
	"millrace/node/group"
)

func offer(assignor, userData string) group.Protocol {
	subscription := kmsg.ConsumerMemberMetadata{Version: 1, Topics: []string{"orders"}, UserData: []byte(userData)}
	return group.Protocol{Name: assignor, Metadata: subscription.AppendTo(nil)}
}

func TestOnlyBuiltInAssignorsGetAPlaceholder(t *testing.T) {
	type offers = []group.Protocol
	for name, c := range map[string]struct {
		software string
		offers   offers
		// want is the assignor of the placeholder, or "" for the retriable error.
		want string
	}{
		"librdkafka":                   {"librdkafka", offers{offer("range", ""), offer("roundrobin", "")}, "range"},
		"franz-go":                     {"kgo", offers{offer("cooperative-sticky", "owned")}, "cooperative-sticky"},
		"aiokafka":                     {"", offers{offer("sticky", "owned")}, "sticky"},
		"KafkaJS":                      {"", offers{offer("RoundRobinAssigner", "")}, "RoundRobinAssigner"},
		"kafka-go":                     {"", offers{offer("rack-affinity", "zone-a")}, "rack-affinity"},
		"sarama with Member.UserData":  {"sarama", offers{offer("range", "host-1")}, "range"},
		"Java":                         {"apache-kafka-java", offers{offer("range", "")}, ""},
		"Faust":                        {"", offers{offer("faust", "compressed")}, ""},
		"custom, without user data":    {"kgo", offers{offer("by-tenant", "")}, ""},
		"custom before built-in":       {"", offers{offer("by-tenant", "a"), offer("roundrobin", "")}, "roundrobin"},
		"custom with a built-in name":  {"", offers{offer("roundrobin", "host-1")}, ""},
		"metadata of an unknown shape": {"", offers{{Name: "range", Metadata: []byte{1}}}, ""},
		"no assignor":                  {"", nil, ""},
	} {
		r := &group.JoinRequest{ProtocolType: "consumer", Protocols: c.offers}
		got := heldResponse(c.software, r, wire.ErrCoordinatorLoadInProgress).(*group.JoinResponse)
		wantError := wire.ErrNone
		if c.want == "" {
			wantError = wire.ErrCoordinatorLoadInProgress
		}
		if got.ProtocolName != c.want || got.Error != wantError {
			t.Errorf("%s: got assignor %q and %v, want %q and %v", name, got.ProtocolName, got.Error, c.want, wantError)
		}
	}
}

func TestPlaceholderAssignsNothing(t *testing.T) {
	synced := placeholderResponse(&group.SyncRequest{MemberID: placeholderID}).(*group.SyncResponse)
	var got kmsg.ConsumerMemberAssignment
	if err := got.ReadFrom(synced.Assignment); err != nil || len(got.Topics) > 0 || got.UserData != nil {
		t.Errorf("got %#v and %v, want no topics and null user data", got, err)
	}
}
