package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// Reassignment is a partition reassignment in progress.
type Reassignment struct {
	adminapi.MoveProgress
	// Size is the partition's size, as far as brokers report it. MeasureProgress sets it, and Total and Left.
	Size int64 `json:"size"`
	// WaitsFor is the main thing that the reassignment waits for; see waitsFor. MeasureProgress sets it.
	WaitsFor string `json:"waitsFor,omitempty"`
	Transfer
}

// TopicPartition returns the partition being reassigned.
func (m *Reassignment) TopicPartition() TopicPartition { return TopicPartition{m.Topic, m.Partition} }

// Reassignments returns all reassignments in progress, sorted by partition.
func (k Client) Reassignments(ctx context.Context) ([]Reassignment, error) {
	report, err := k.requestReassignments(ctx, k.Kafka)
	if err != nil {
		return nil, err
	}
	moves := make([]Reassignment, len(report))
	for i := range report {
		moves[i].MoveProgress = report[i]
	}
	slices.SortFunc(moves, func(a, b Reassignment) int { return compareTopicPartitions(a.TopicPartition(), b.TopicPartition()) })
	return moves, nil
}

// requestor is a client, or one broker.
type requestor interface {
	Request(context.Context, kmsg.Request) (kmsg.Response, error)
}

// requestReassignments lists reassignments. Brokers other than Millrace report only the replica sets.
func (k Client) requestReassignments(ctx context.Context, of requestor) ([]adminapi.MoveProgress, error) {
	q := kmsg.NewPtrListPartitionReassignmentsRequest()
	q.TimeoutMillis = 30_000
	q.UnknownTags.Set(adminapi.TellTag, []byte{1}) // true
	response, err := of.Request(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	a := response.(*kmsg.ListPartitionReassignmentsResponse)
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	moves, tagged := []adminapi.MoveProgress{}, false
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == adminapi.TellTag && n > 0 { // compact bytes begin with their length
			tagged = json.Unmarshal(value[n:], &moves) == nil
		}
	})
	if tagged {
		return moves, nil
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			gone := func(of []int32) func(int32) bool { return func(b int32) bool { return slices.Contains(of, b) } }
			moves = append(moves, adminapi.MoveProgress{Topic: t.Topic, Partition: p.Partition,
				From: slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.AddingReplicas)),
				To:   slices.DeleteFunc(slices.Clone(p.Replicas), gone(p.RemovingReplicas))})
		}
	}
	return moves, nil
}

// MeasureProgress sets Size, Total and Left by querying the brokers involved.
func (k Client) MeasureProgress(ctx context.Context, moves []Reassignment) {
	var brokers []int32
	for _, m := range moves {
		for _, b := range slices.Concat(m.From, m.To) {
			if !slices.Contains(m.Down, b) && !slices.Contains(m.Missed, b) && !slices.Contains(brokers, b) {
				brokers = append(brokers, b)
			}
		}
	}
	copies := map[TopicPartition]map[int32]adminapi.MoveProgress{}
	for b, report := range askEach(ctx, brokers, func(ctx context.Context, id int32) ([]adminapi.MoveProgress, error) {
		return k.requestReassignments(ctx, k.Kafka.Broker(int(id)))
	}) {
		for _, m := range report.value {
			at := TopicPartition{m.Topic, m.Partition}
			if copies[at] == nil {
				copies[at] = map[int32]adminapi.MoveProgress{}
			}
			copies[at][b] = m
		}
	}
	for i := range moves {
		moves[i].measure(copies[moves[i].TopicPartition()])
	}
}

// measure sets Size, Total and Left from the reports of the brokers.
func (m *Reassignment) measure(reports map[int32]adminapi.MoveProgress) {
	m.Size, m.Total, m.Left, m.Full, m.Sealed = 0, 0, 0, nil, false
	sized := false
	for _, r := range reports {
		sized = sized || r.Old != nil || (r.New != nil && r.New.Whole)
		m.Full, m.Sealed = append(m.Full, r.Full...), m.Sealed || r.Sealed
		m.Decided = m.Decided || (r.Decided && r.Begun == m.Begun) // the broker that has listed it may lag
		if r.Throttle > 0 && (m.Throttle == 0 || r.Throttle < m.Throttle) {
			m.Throttle = r.Throttle
		}
		m.ProducerLimit = max(m.ProducerLimit, r.ProducerLimit)
		if r.Old != nil {
			m.Size = max(m.Size, r.Old.Bytes)
		}
		if r.New != nil && r.New.Whole {
			m.Size = max(m.Size, r.New.Bytes)
		}
	}
	for _, b := range m.To {
		// A broker that keeps its replica links the files. One whose disk was replaced is in From, but has no old copy.
		r, reported := reports[b]
		if slices.Contains(m.From, b) && (!reported || r.Old != nil) {
			continue
		}
		m.Total += m.Size
		switch {
		case r.New == nil:
			m.Left += m.Size
		case !r.New.Whole || m.ProducerLimit > 0:
			m.Left += m.Size - min(r.New.Bytes, m.Size)
		}
	}
	silent := func(broker int32) bool {
		_, reported := reports[broker]
		return !reported
	}
	m.SizeUnknown = !sized && slices.ContainsFunc(m.From, silent)
	slices.Sort(m.Full)
	m.WaitsFor = m.waitsFor()
}

// The values of Reassignment.WaitsFor.
const (
	waitsForController = "controller"
	waitsForBrokers    = "brokers"
	waitsForSpace      = "space"
	waitsForCopy       = "copy"
	waitsForSwitch     = "switch"
)

// blocked reports whether the reassignment waits for more than its copy, so that its end cannot be estimated.
func (m *Reassignment) blocked() bool {
	return slices.Contains([]string{waitsForController, waitsForBrokers, waitsForSpace}, m.WaitsFor)
}

// waitsFor returns the obstacle that an operator should remove first, or else the step that is in progress.
func (m *Reassignment) waitsFor() string {
	switch {
	case m.NoController:
		return waitsForController
	case len(m.Missed)+len(m.Down) > 0:
		return waitsForBrokers
	case len(m.Full) > 0:
		return waitsForSpace
	case len(m.Behind) > 0:
		return waitsForBrokers
	case m.Sealed:
		return waitsForSwitch
	case m.Decided || m.Left > 0 || m.ProducerLimit > 0 || m.Throttle > 0:
		return waitsForCopy
	}
	return waitsForSwitch
}

// ReassignmentState summarizes the progress of a reassignment, and what it waits for.
func ReassignmentState(m *Reassignment) string {
	if m.Sealed {
		return "writes paused; " + m.describeWait()
	}
	return m.describeWait()
}

func (m *Reassignment) describeWait() string {
	switch m.waitsFor() {
	case waitsForController:
		return "waiting for a controller"
	case waitsForBrokers:
		return m.describeAwaitedBrokers()
	case waitsForSpace:
		return "waiting for disk space on " + human.Brokers(m.Full)
	case waitsForSwitch:
		return "waiting for the switch"
	}
	left := human.Bytes(m.Left) + " left"
	switch {
	case m.ProducerLimit > 0:
		return left + "; producers outrun the copy, and are slowed to " + human.Bytes(m.ProducerLimit) + "/s"
	case m.Throttle > 0:
		return left + ", throttled to " + human.Bytes(m.Throttle) + "/s"
	case m.Decided:
		return "switched; " + left
	}
	return left
}

func (m *Reassignment) describeAwaitedBrokers() string {
	down := slices.Concat(m.Missed, m.Down)
	if len(down) == 0 {
		return "waiting for " + human.Brokers(m.Behind) + " to be in sync"
	}
	slices.Sort(down)
	return "waiting for " + human.Brokers(slices.Compact(down))
}
