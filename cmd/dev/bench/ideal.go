//go:build linux

package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/host"
	"millrace/partition/batch"
)

const (
	idealFileBytes    = 256 << 20
	idealGroupBytes   = 32 << 20
	idealRequestBytes = 2 << 20
)

// idealBroker does the least that a durable broker can do for a producer: it verifies the checksum, and acknowledges after
// one direct, durable write that all waiting requests share. Nothing can be read back, so it is a bound and not a peer.
type idealBroker struct {
	address *net.TCPAddr
	file    host.File
	// partitions maps a topic to its number of partitions, an int32.
	partitions sync.Map

	mu      sync.Mutex
	written sync.Cond
	// filling holds the batches of group number group. spare is nil while it is being written.
	filling, spare []byte
	group, durable int
	position       int64
	err            error
}

// serveIdeal runs an ideal broker until the listener is closed.
func serveIdeal(disk host.Disk, listener net.Listener) error {
	file, err := disk.Create("ideal.log", idealFileBytes, host.Mode{Direct: true, Durable: true})
	if err != nil {
		return err
	}
	defer file.Close()
	b := &idealBroker{
		address: listener.Addr().(*net.TCPAddr), file: file, group: 1,
		filling: alignedBuffer(idealGroupBytes)[:0], spare: alignedBuffer(idealGroupBytes),
	}
	b.written.L = &b.mu
	for at := int64(0); at < idealFileBytes; at += idealGroupBytes { // later writes then change no metadata
		if err := file.WriteAt(at, b.spare); err != nil {
			return err
		}
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			progress("connection ended: %v", b.serve(conn))
		}()
	}
}

// add copies a batch into the current group, and returns that group's number.
func (b *idealBroker) add(records []byte) (int, error) {
	if err := batch.CheckCRC(records); err != nil {
		return 0, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.filling)+len(records) > idealGroupBytes {
		return 0, errors.New("too many bytes in flight")
	}
	b.filling = append(b.filling, records...)
	return b.group, nil
}

// await returns when a group is durable. The first caller that finds no write in progress writes for all.
func (b *idealBroker) await(group int) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.durable < group && b.err == nil {
		if b.spare == nil {
			b.written.Wait()
			continue
		}
		data := b.filling[:(len(b.filling)+host.Align-1)&^(host.Align-1)]
		b.filling, b.spare = b.spare[:0], nil
		b.group++
		if b.position+int64(len(data)) > idealFileBytes {
			b.position = 0
		}
		b.mu.Unlock()
		err := b.file.WriteAt(b.position, data)
		b.mu.Lock()
		b.position += int64(len(data))
		b.spare, b.err = data, err
		b.durable++
		b.written.Broadcast()
	}
	return b.err
}

// serve responds to all requests that have arrived with one write. It trusts its clients to send well-formed headers.
func (b *idealBroker) serve(conn net.Conn) error {
	in := bufio.NewReaderSize(conn, idealRequestBytes)
	var out []byte
	group := 0
	for {
		size, err := in.Peek(4)
		if err != nil {
			return err
		}
		frame, err := in.Peek(4 + int(binary.BigEndian.Uint32(size)))
		if err != nil {
			return err
		}
		if out, err = b.appendResponse(out, frame, &group); err != nil {
			return err
		}
		in.Discard(len(frame)) //nolint:errcheck // they are buffered
		if in.Buffered() > 0 {
			continue
		}
		if err := b.await(group); err != nil {
			return err
		}
		if _, err := conn.Write(out); err != nil {
			return err
		}
		out = out[:0]
	}
}

// appendResponse handles a request. If the response must wait for a write, it sets group.
func (b *idealBroker) appendResponse(out, frame []byte, group *int) ([]byte, error) {
	request := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame[4:])))
	request.SetVersion(int16(binary.BigEndian.Uint16(frame[6:])))
	body := frame[14+max(0, int16(binary.BigEndian.Uint16(frame[12:]))):] // after the client id
	start := len(out)
	out = append(append(out, 0, 0, 0, 0), frame[8:12]...) // the size and the correlation id
	if request.IsFlexible() {
		body = body[1:]
		if request.Key() != kmsg.ApiVersions.Int16() {
			out = append(out, 0)
		}
	}
	err := request.ReadFrom(body)
	if err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	if q, ok := request.(*kmsg.ProduceRequest); ok {
		*group, err = b.produce(q, response.(*kmsg.ProduceResponse))
	} else {
		err = b.administer(request, response)
	}
	out = response.AppendTo(out)
	binary.BigEndian.PutUint32(out[start:], uint32(len(out)-start-4))
	return out, err
}

func (b *idealBroker) produce(q *kmsg.ProduceRequest, r *kmsg.ProduceResponse) (group int, err error) {
	for _, t := range q.Topics {
		topic := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			if group, err = b.add(p.Records); err != nil {
				return 0, err
			}
			result := kmsg.NewProduceResponseTopicPartition()
			result.Partition = p.Partition
			topic.Partitions = append(topic.Partitions, result)
		}
		r.Topics = append(r.Topics, topic)
	}
	return group, nil
}

// administer responds to the requests that come before and after a producer's load.
func (b *idealBroker) administer(request kmsg.Request, response kmsg.Response) error {
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		for key, version := range map[kmsg.Key]int16{
			kmsg.Produce: 9, kmsg.Metadata: 9, kmsg.ApiVersions: 3, kmsg.CreateTopics: 4, kmsg.DeleteTopics: 3, kmsg.InitProducerID: 4,
		} {
			r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
	case *kmsg.CreateTopicsResponse:
		for _, t := range request.(*kmsg.CreateTopicsRequest).Topics {
			b.partitions.Store(t.Topic, t.NumPartitions)
			r.Topics = append(r.Topics, kmsg.CreateTopicsResponseTopic{Topic: t.Topic})
		}
	case *kmsg.DeleteTopicsResponse:
		for _, name := range request.(*kmsg.DeleteTopicsRequest).TopicNames {
			b.partitions.Delete(name)
			r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name})
		}
	case *kmsg.InitProducerIDResponse:
		r.ProducerID, r.ProducerEpoch = 1, 0
	case *kmsg.MetadataResponse:
		r.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: b.address.IP.String(), Port: int32(b.address.Port)}}
		r.ControllerID = 1
		requested := request.(*kmsg.MetadataRequest).Topics
		for name, partitions := range b.partitions.Range {
			matches := func(t kmsg.MetadataRequestTopic) bool { return t.Topic != nil && *t.Topic == name }
			if requested != nil && !slices.ContainsFunc(requested, matches) {
				continue
			}
			topic := kmsg.MetadataResponseTopic{Topic: new(name.(string))}
			for i := range partitions.(int32) {
				p := kmsg.MetadataResponseTopicPartition{Partition: i, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}}
				topic.Partitions = append(topic.Partitions, p)
			}
			r.Topics = append(r.Topics, topic)
		}
	default:
		return fmt.Errorf("%s is not served", kmsg.NameForKey(request.Key()))
	}
	return nil
}
