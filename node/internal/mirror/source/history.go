package source

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/partition/history"
)

// Log is a partition as its leader describes it.
type Log struct {
	Err     error
	Start   int64
	History history.History
}

// Histories describes partitions that have one leader. Each history is complete from its position's offset on. With confirm,
// a leader that may have been deposed responds with errors. The result is nil if the leader is Kafka or an older Millrace.
func (c *Client) Histories(confirm bool, positions ...Position) ([]Log, error) {
	leader := positions[0].Leader
	if k := c.connected(leader); k != nil && k.lacksHistories {
		return nil, nil
	}
	q := &adminapi.MirrorLogsRequest{Confirm: confirm}
	for _, p := range positions {
		q.Logs = append(q.Logs, adminapi.MirrorLogQuery{
			Topic: p.Topic, TopicID: p.TopicID, Partition: p.Index, LeaderEpoch: p.Epoch, From: p.Offset,
		})
	}
	r, err := adminapi.CallMirrorLogs.Invoke(c.AdminAt(leader), q)
	switch {
	case Unavailable(err):
		if k := c.connected(leader); k != nil {
			k.lacksHistories = true
		}
		return nil, nil
	case err != nil:
		return nil, err
	case len(r.Logs) != len(positions):
		return nil, errOmitted
	}
	logs := make([]Log, len(r.Logs))
	for i, l := range r.Logs {
		logs[i] = Log{Check(l.Error, "READ on the topic"), l.Start, l.History}
	}
	return logs, nil
}

// Unavailable reports whether the source lacks an admin call, or does not permit it.
func Unavailable(err error) bool {
	e, ok := errors.AsType[*adminapi.Error](err)
	return ok && (e.Code == wire.ErrUnsupportedVersion || e.Code == wire.ErrClusterAuthorizationFailed)
}

// SendAdmin is the adminapi.Transport to a broker of the source.
func (c *Client) SendAdmin(payload []byte) ([]byte, error) { return c.sendAdmin(c.known[0], payload) }

// AdminAt is SendAdmin for one broker.
func (c *Client) AdminAt(broker string) adminapi.Transport {
	return func(payload []byte) ([]byte, error) { return c.sendAdmin(broker, payload) }
}

func (c *Client) sendAdmin(addr string, payload []byte) ([]byte, error) {
	if err := c.Connect(addr); err != nil {
		return nil, err
	}
	if !c.speaks(addr, wire.KeyDescribeLogDirs, 2) {
		return nil, nil // older versions have no tagged fields
	}
	q := &wire.DescribeLogDirsRequest{Topics: []wire.DescribeLogDirsRequestDescribableLogDirTopic{}, MillraceExplain: payload}
	a, frame, err := c.send(addr, q, math.MaxInt16)
	if err != nil {
		return nil, err
	}
	defer frame.Release()
	return slices.Clone(a.(*wire.DescribeLogDirsResponse).MillraceExplained), nil
}

// OtherClusterError means that the source's address leads to a cluster with another id.
type OtherClusterError struct{ Addr, Found, Wanted string }

func (e OtherClusterError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %s instead of %s: correct the address, or fail over if the source has lost its data",
		e.Addr, e.Found, e.Wanted)
}
