package schemalog

import (
	"encoding/json"
	"fmt"
	"strings"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/schemas"
)

// Confluent's registry and Karapace elect their leader in this group, with this protocol type. They write without a condition.
const (
	electionGroup    = "schema-registry"
	electionProtocol = "sr"
)

// otherRegistry is the response to callOtherRegistry.
type otherRegistry struct {
	// Known is false if the broker does not coordinate the group.
	Known bool
	// Address is that of another registry, or "" if there is none.
	Address string
}

// checkOtherRegistry returns ErrReadOnly while another registry runs.
func (s *Service) checkOtherRegistry(deadline host.Instant) error {
	for failures := 0; !s.stopping(); failures++ {
		t, exists := s.broker.Store.Catalog().Topic(core.OffsetsTopic)
		if !exists {
			return nil
		}
		var other otherRegistry
		if n := s.groups.Partitions(); n > 0 {
			switch node, _, _, ok := s.broker.Cluster.PartitionLeader(t, int(group.PartitionOf(electionGroup, int32(min(n, len(t.Partitions)))))); {
			case ok && node == s.broker.Config.NodeID:
				other = s.serveOtherRegistry(s.now(), nil)
			case ok:
				other, _ = core.CallPeer[otherRegistry](s.broker, node, callOtherRegistry, struct{}{}, min(deadline, s.now().Add(attemptTimeout(failures))))
			}
		}
		switch {
		case other.Address != "":
			return fmt.Errorf("%w: another registry, at %s, is a member of the group %s; send changes there, or stop it", schemas.ErrReadOnly, other.Address, electionGroup)
		case other.Known:
			return nil
		case s.now().Add(retryPause) >= deadline:
			return fmt.Errorf("%w: the group %s has no coordinator, so another registry may be running", schemas.ErrTimeout, electionGroup)
		}
		s.broker.Host.Clock.Sleep(retryPause)
	}
	return errStopping
}

func (s *Service) serveOtherRegistry(received host.Instant, _ *struct{}) otherRegistry {
	all := s.groups.Current()
	if all.Len() == 0 {
		return otherRegistry{}
	}
	pending := all.Ask(group.PartitionOf(electionGroup, int32(all.Len())), &group.DescribeRequest{GroupIDs: []string{electionGroup}})
	response, ok := pending.GetUntil(received.Add(firstTimeout))
	if !ok {
		return otherRegistry{}
	}
	d := &response.(*group.DescribeResponse).Groups[0]
	if d.Error != wire.ErrNone || d.ProtocolType != electionProtocol || len(d.Members) == 0 {
		return otherRegistry{Known: d.Error == wire.ErrNone}
	}
	return otherRegistry{Known: true, Address: addressOf(&d.Members[0])}
}

// addressOf returns the URL of the leader that a member's assignment names, or else the member's host.
func addressOf(m *group.DescribedMember) string {
	var assignment struct {
		Leader struct {
			Scheme, Host string
			Port         int
		} `json:"master_identity"`
	}
	if l := &assignment.Leader; json.Unmarshal(m.Assignment, &assignment) == nil && l.Scheme != "" && l.Host != "" {
		return fmt.Sprintf("%.200q", fmt.Sprintf("%s://%s:%d", l.Scheme, l.Host, l.Port))
	}
	return "host " + strings.TrimPrefix(m.ClientHost, "/")
}
