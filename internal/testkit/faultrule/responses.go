package faultrule

import (
	"fmt"
	"io"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

var errDropped = fmt.Errorf("a fault rule has dropped the connection: %w", host.ErrClosed)

// Send relies on the broker sending whole frames: one or several per call, with each size field in one part.
func (c *conn) Send(parts ...host.Part) (int64, error) {
	total := wire.Records{Parts: parts}.Size()
	var ready []host.Part
	for len(parts) > 0 {
		frame, rest, ok := cutFrame(parts)
		if !ok {
			break
		}
		parts = rest
		k := c.nextCall()
		if k == nil || k.opaque {
			ready = append(ready, frame...)
			continue
		}
		frame, err := c.respond(k, frame)
		if err == nil && k.rule != nil && (k.rule.Delay > 0 || k.drops()) {
			err, ready = c.hold(k, ready), nil
		}
		if err != nil {
			return 0, err
		}
		ready = append(ready, frame...)
		key := k.header.APIKey
		c.established = c.established || (key != wire.KeyApiVersions && key != wire.KeySaslHandshake && key != wire.KeySaslAuthenticate)
	}
	if _, err := c.Conn.Send(append(ready, parts...)...); err != nil {
		return 0, err
	}
	return total, nil
}

// cutFrame splits off the first frame. It does not modify parts, which are the broker's.
func cutFrame(parts []host.Part) (frame, rest []host.Part, ok bool) {
	for len(parts) > 0 && parts[0].Size() == 0 {
		parts = parts[1:]
	}
	if len(parts) == 0 || len(parts[0].Bytes) < wire.FrameSizeBytes {
		return nil, nil, false
	}
	left := frameSize(parts[0].Bytes)
	for i, p := range parts {
		switch size := p.Size(); {
		case size < left:
			left -= size
		case size == left:
			return parts[:i+1], parts[i+1:], true
		case p.File != nil:
			return nil, nil, false
		default:
			return append(parts[:i:i], host.Part{Bytes: p.Bytes[:left]}), append([]host.Part{{Bytes: p.Bytes[left:]}}, parts[i+1:]...), true
		}
	}
	return nil, nil, false
}

// respond reports the broker's response to a call, and returns the frame for the client.
func (c *conn) respond(k *call, frame []host.Part) ([]host.Part, error) {
	h := k.header
	if k.withheld {
		c.report(k, nil)
		if k.replacement == nil {
			return nil, nil
		}
		return wire.EncodeResponse(nil, responseVersion(h, k.replacement), h.CorrelationID, k.replacement)
	}
	if c.injector.observe == nil && k.edit == nil && !hasTopicIDs(h.APIKey) && h.APIKey != wire.KeySaslHandshake {
		return frame, nil
	}
	data, err := load(frame, k.edit != nil)
	if err != nil {
		return nil, err
	}
	_, m, err := wire.DecodeResponse(data, h.APIKey, h.APIVersion)
	if err != nil { // ApiVersions refuses a version in the format of version 0
		c.report(k, nil)
		return frame, nil
	}
	c.injector.learnTopics(m)
	if handshake, ok := m.(*wire.SaslHandshakeResponse); ok && handshake.ErrorCode != wire.ErrNone {
		c.setTokens(0)
	}
	c.report(k, withoutRecords(m))
	if k.edit == nil {
		return frame, nil
	}
	// The observer's copy has lost its records.
	if _, m, err = wire.DecodeResponse(data, h.APIKey, h.APIVersion); err != nil {
		return nil, err
	}
	k.edit(m)
	return wire.EncodeResponse(nil, h.APIVersion, h.CorrelationID, m)
}

// load returns a frame in one piece, without its size. File ranges hold only records, and are zeros unless records is set.
func load(frame []host.Part, records bool) ([]byte, error) {
	data := make([]byte, wire.Records{Parts: frame}.Size())
	rest := data
	for _, p := range frame {
		if p.File == nil {
			copy(rest, p.Bytes)
		} else if records {
			if _, err := io.ReadFull(io.NewSectionReader(p.File, p.Off, p.Len), rest[:p.Len]); err != nil {
				return nil, fmt.Errorf("read the records of a response: %w", err)
			}
		}
		rest = rest[p.Size():]
	}
	return data[wire.FrameSizeBytes:], nil
}

func withoutRecords(m wire.Message) wire.Message {
	switch m := m.(type) {
	case *wire.FetchResponse:
		for _, t := range m.Responses {
			for i := range t.Partitions {
				t.Partitions[i].Records = wire.Records{}
			}
		}
	case *wire.ShareFetchResponse:
		for _, t := range m.Responses {
			for i := range t.Partitions {
				t.Partitions[i].Records = wire.Records{}
			}
		}
	}
	return m
}

// hold sends the earlier responses, waits for the rule's delay, and ends the connection if the rule drops.
func (c *conn) hold(k *call, earlier []host.Part) error {
	if len(earlier) > 0 {
		if _, err := c.Conn.Send(earlier...); err != nil {
			return err
		}
	}
	began := time.Now()
	timer := time.NewTimer(k.rule.Delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-k.rule.removed:
	case <-c.gone:
		return host.ErrClosed
	}
	if !k.drops() {
		// The broker's deadline is for a client that reads slowly.
		c.mu.Lock()
		deadline := c.sendDeadline
		c.mu.Unlock()
		c.SetSendDeadline(deadline.Add(time.Since(began)))
		return nil
	}
	// A reset may discard responses that the client has not read yet. But some clients take a clean end before the first
	// response for missing SASL settings, and do not retry.
	if c.established {
		c.Close()
	} else {
		_ = c.Reset()
	}
	return errDropped
}
