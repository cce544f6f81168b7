package core

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/clientusage"
)

// User returns the name of the client's user, without "User:".
func (c *Request) User() string { return quotaUser(c) }

// countUsage adds the request to Broker.ClientUsage. parts is the encoded response, or nil if none is sent.
func (c *Request) countUsage(response wire.Message, parts []host.Part) {
	k := c.Client
	r := clientusage.Request{
		Identity: adminapi.ClientIdentity{
			User: c.User(), ClientID: c.ClientID, Address: c.Principal.Host,
			Library: k.SoftwareName, Version: k.SoftwareVersion,
		},
		API: c.Key, At: c.ready, Message: c.message, Response: response,
		BytesIn: int64(c.size), Throttle: c.throttling.pause,
	}
	if parts != nil {
		r.Error = k.encoder.FirstError()
	}
	for i := range parts {
		r.BytesOut += parts[i].Size()
	}
	if c.route.begin == nil {
		r.Busy = c.ready.Sub(c.begun) - c.Waited
	}
	k.Usage.Count(&r)
}

// topicName returns the name of a topic ID, or "".
func (b *Broker) topicName(id wire.UUID) string {
	t, _ := b.Store.Catalog().TopicByID(id)
	return TopicName(t, "")
}
