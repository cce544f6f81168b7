package deadletters

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/sections"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/batch"
)

const callVersion = 0

// tooLargeError is a leader's refusal of a batch that exceeds its limit. Brokers can have different defaults for a topic.
type tooLargeError struct {
	error
	limit int
}

// tooLarge reports whether a batch was refused for its size.
func tooLarge(err error) bool {
	var refusal *batch.Error
	return errors.As(err, &refusal) && (refusal.Code == batch.MessageTooLarge || refusal.Code == batch.RecordListTooLarge)
}

// limitOf returns the limit that an error names, or 0.
func limitOf(err error) int {
	var refusal tooLargeError
	errors.As(err, &refusal)
	return refusal.limit
}

// send has the leader of the target append a batch.
func (s *Service) send(to *target, b []byte) error {
	leader, _, _, ok := s.broker.Cluster.PartitionLeader(to.topic, int(to.index))
	switch {
	case !ok:
		return errors.New("it has no leader")
	case leader == s.broker.Config.NodeID:
		return s.append(to.topic.ID, to.index, b, s.now().Add(stepTimeout))
	}
	request := append(binary.AppendVarint(append([]byte{callVersion}, to.topic.ID[:]...), int64(to.index)), b...)
	response, err := s.broker.Store.Links().CallBulk(leader, callAppend, request, s.now().Add(stepTimeout+time.Second))
	if err != nil {
		return fmt.Errorf("its leader does not respond: %w", err)
	}
	defer response.Release()
	if len(response.Bytes()) == 0 {
		return nil
	}
	f := sections.Fields{Left: response.Bytes()}
	if limit := f.Int32(); limit > 0 {
		return tooLargeError{errors.New(string(f.Left)), int(limit)}
	}
	return errors.New(string(f.Left))
}

func (s *Service) serveAppend(received host.Instant, request []byte) ([]byte, error) {
	f := sections.Fields{Left: request}
	version, topic, index := f.Byte(), f.ID(), f.Int32()
	if f.Bad || version != callVersion {
		return nil, errors.New("malformed request to append dead letters")
	}
	if err := s.append(topic, index, bytes.Clone(f.Left), received.Add(stepTimeout)); err != nil {
		return append(binary.AppendVarint(nil, int64(limitOf(err))), err.Error()...), nil
	}
	return nil, nil
}

// append appends a batch to a partition that this broker leads, by this broker's view of the topic's configs. It keeps b.
func (s *Service) append(topicID [16]byte, index int32, b []byte, deadline host.Instant) error {
	image := s.broker.Store.Catalog()
	topic, ok := image.TopicByID(topicID)
	if !ok {
		return wire.ErrUnknownTopicId
	}
	at, code := s.broker.Cluster.Lookup(topicID, index)
	if code != wire.ErrNone {
		return code
	}
	config := s.broker.TopicConfig(image, topic)
	if err := checkEnabled(topic, &config); err != nil {
		return err
	}
	info, err := s.records.ValidateOwn(topic, &config, index, b)
	if tooLarge(err) {
		return tooLargeError{err, min(config.MaxMessageBytes, int(config.SegmentBytes))}
	} else if err != nil {
		return err
	}
	if err := failure(at.Shard.Append(at.ID, info, nil, -1).GetUntil(deadline)); err != nil {
		return err
	}
	at.Traffic.BytesIn.Add(int64(len(info.Bytes)))
	at.Traffic.RecordsIn.Add(int64(info.Count))
	at.Traffic.BatchesIn.Add(1)
	s.broker.NoteWrite(image, topic.ID)
	return nil
}
