package faultrule

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// headBytes is how much of a frame is examined before deciding whether it is needed whole.
	headBytes = 4 << 10
	// maxFrameBytes is the default of socket.request.max.bytes.
	maxFrameBytes = 100 << 20
)

type readState int8

const (
	framing    readState = iota
	unframed             // the stream is not Kafka's protocol, and passes unchanged
	discarding           // a drop has hit: later requests are lost
	ended                // the broker reads EOF
)

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.read(p)
	if err != nil && !errors.Is(err, host.ErrTimeout) && c.state != ended {
		c.markGone()
	}
	return n, err
}

// read keeps its progress in c, because the broker reads on after a timeout.
func (c *conn) read(p []byte) (int, error) {
	for {
		var err error
		switch {
		case len(c.out) > 0:
			n := copy(p, c.out)
			if c.out = c.out[n:]; len(c.out) == 0 {
				c.out = nil
			}
			return n, nil
		case c.through > 0:
			n, err := c.in.Read(p[:min(len(p), c.through)])
			c.through -= n
			return n, err
		case c.state == unframed:
			return c.in.Read(p)
		case c.state == ended:
			return 0, io.EOF
		case c.state == discarding:
			_, err = c.in.Discard(headBytes)
		case c.frame != nil:
			err = c.completeFrame()
		default:
			err = c.beginFrame()
		}
		if err != nil {
			return 0, err
		}
	}
}

// beginFrame decides whether the next frame passes unchanged or is needed whole.
func (c *conn) beginFrame() error {
	head, err := c.in.Peek(wire.FrameSizeBytes)
	if err != nil {
		return err
	}
	size := frameSize(head)
	if size <= wire.FrameSizeBytes+maxFrameBytes && c.takeToken() {
		c.pass(int(size), &call{opaque: true})
		return nil
	}
	if _, err := wire.RequestFrameSize(head, maxFrameBytes); err != nil {
		c.state = unframed
		return nil
	}
	if head, err = c.in.Peek(min(int(size), headBytes)); err != nil {
		return err
	}
	r := wire.NewReader(head[wire.FrameSizeBytes:])
	h := wire.ReadRequestHeader(r)
	responds := expectsResponse(r, h)
	switch {
	case !decodable(h):
		c.pass(int(size), &call{opaque: true})
	case r.Err() != nil || c.needsBody(h):
		c.frame = slices.Clone(head)
		_, err = c.in.Discard(len(head))
	case responds:
		c.pass(int(size), &call{header: h})
	default:
		c.through = int(size)
	}
	return err
}

// frameSize includes the size field itself.
func frameSize(head []byte) int64 { return wire.FrameSizeBytes + int64(binary.BigEndian.Uint32(head)) }

func (c *conn) pass(size int, k *call) {
	c.through = size
	c.expect(k)
}

func (c *conn) takeToken() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == 0 {
		return false
	}
	c.tokens--
	return true
}

func (c *conn) setTokens(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tokens = n
}

func decodable(h wire.RequestHeader) bool {
	a, _ := wire.Lookup(h.APIKey)
	return table()[h.APIKey] != nil && a.Min <= h.APIVersion && h.APIVersion <= a.Max
}

// expectsResponse reads as far as the acks of a Produce request, whose header r has just read.
func expectsResponse(r *wire.Reader, h wire.RequestHeader) bool {
	if h.APIKey != wire.KeyProduce {
		return true
	}
	var transactionalID int
	if a, _ := wire.Lookup(h.APIKey); a.Flexible(h.APIVersion) {
		transactionalID = int(r.Uvarint()) - 1
	} else {
		transactionalID = int(r.Int16())
	}
	for ; transactionalID > 0 && r.Err() == nil; transactionalID-- {
		r.Int8()
	}
	return r.Int16() != 0
}

func (c *conn) needsBody(h wire.RequestHeader) bool {
	if h.APIKey == wire.KeyProduce && len(c.failed) > 0 {
		return true
	}
	return c.injector.observe != nil || h.APIKey == wire.KeySaslHandshake || h.APIKey == wire.KeyShareFetch ||
		len(c.injector.candidates(c.broker, h)) > 0
}

// completeFrame reads the rest of c.frame and handles it. Memory grows with the bytes received, not with the declared size.
func (c *conn) completeFrame() error {
	for size := int(frameSize(c.frame)); len(c.frame) < size; {
		have := len(c.frame)
		c.frame = slices.Grow(c.frame, min(size-have, have))
		n, err := c.in.Read(c.frame[have:min(size, cap(c.frame))])
		if c.frame = c.frame[:have+n]; err != nil && len(c.frame) < size {
			return err
		}
	}
	c.out, c.frame = c.frame, nil
	r := wire.NewReader(c.out[wire.FrameSizeBytes:])
	h := wire.ReadRequestHeader(r)
	request, err := wire.DecodeRequest(r, h)
	if err != nil {
		c.expect(&call{opaque: true})
		return nil
	}
	return c.handle(&call{header: h, request: request, began: time.Now()})
}

// handle applies the rules to a request. c.out holds its frame, and afterwards what the broker gets instead.
func (c *conn) handle(k *call) (err error) {
	produce, _ := k.request.(*wire.ProduceRequest)
	responds := produce == nil || produce.Acks != 0
	rules := c.injector.candidates(c.broker, k.header)
	sent := sequencedBatches(produce)
	changed := c.exposePartitions(k, rules)
	if !k.withheld {
		changed = c.applyRules(k, rules, responds) || changed
	}
	if len(sent) > 0 {
		c.keepOrder(k, sent)
	}
	switch {
	case k.withheld && !responds:
		c.out = nil
	case k.withheld:
		c.out, err = substitute(k.header)
	case changed:
		c.out, err = flatten(wire.EncodeRequest(nil, k.header, k.request))
	}
	if !responds {
		if k.rule != nil && k.rule.Action == Error {
			c.state = ended
		}
		c.report(k, nil)
		return err
	}
	if handshake, ok := k.request.(*wire.SaslHandshakeRequest); ok && k.header.APIVersion == 0 && !k.withheld {
		c.setTokens(tokensOf(handshake.Mechanism))
	}
	if k.drops() {
		c.state = discarding
	}
	c.expect(k)
	return err
}

// substitute returns a request without effect, which keeps the place of a withheld one among the responses.
func substitute(h wire.RequestHeader) ([]byte, error) {
	var request wire.Message = wire.NewApiVersionsRequest()
	if h.APIKey == wire.KeySaslAuthenticate {
		// Nothing else gets a response during authentication. The broker then closes the connection, as after any SASL error.
		request = wire.NewSaslHandshakeRequest()
	}
	h.APIVersion = 0
	return flatten(wire.EncodeRequest(nil, h, request))
}

// tokensOf is how many tokens a client sends in a successful SASL exchange. A failed one ends the connection.
func tokensOf(mechanism string) int {
	if strings.HasPrefix(mechanism, "SCRAM-") {
		return 2
	}
	return 1
}

// applyRules lets the first rule that hits act on the call, and reports whether that has changed the request.
func (c *conn) applyRules(k *call, rules []*rule, responds bool) (changed bool) {
	a := table()[k.header.APIKey]
	for _, r := range rules {
		t := target{topic: r.Topic, nameOf: c.injector.TopicName}
		if (!responds && (r.Action == Delay || r.Action == DropResponse)) || (r.Topic != "" && !t.namedBy(a, k)) {
			continue
		}
		var inject func()
		if r.Action == Error {
			if inject = c.planError(k, a, r, t); inject == nil {
				continue
			}
		}
		if (r.selects != nil && !r.selects(k.request)) || !c.injector.count(r) {
			continue
		}
		k.rule, k.withheld = r, r.Action == DropRequest
		if inject != nil {
			inject()
		}
		return inject != nil
	}
	return false
}

// flatten joins the parts of an encoded frame, which are all in memory.
func flatten(parts []host.Part, err error) ([]byte, error) {
	return wire.Records{Parts: parts}.Bytes(), err
}
