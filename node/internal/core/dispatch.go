package core

import (
	"fmt"

	"millrace/internal/base/level"
	"millrace/net/server"
	"millrace/net/wire"
)

// handle is the server's Handler. It runs in the connection's read task, in the order of arrival. As in Kafka, an unsupported API
// or version closes the connection, except that ApiVersions responds to unknown versions.
func (b *Broker) handle(r server.Request) (server.Finisher, error) {
	if r.Key == server.Token {
		if k, ok := r.Connection.State.(*Client); ok && k.SASL != nil {
			return k.SASL.HandleToken(k, r)
		}
	}
	route := b.registry.route(r.Key)
	if route == nil {
		return nil, fmt.Errorf("API key %d is not served", r.Key)
	}
	if at := b.Store.Level(); at < route.since {
		return nil, fmt.Errorf("%s is not served: %s", route.API.Name, level.Refusal(route.since, at))
	}
	client, err := b.clientFor(r.Connection)
	if err != nil {
		b.AuthenticationFailed(r.Connection, mechanismCertificate, "the certificate of "+r.Connection.Identity+": "+err.Error())
		return nil, err
	}
	if client.SASL != nil {
		if err := client.SASL.Admit(r.Key); err != nil {
			return nil, err
		}
	}
	c := &Request{Request: r, Broker: b, route: route, Client: client, Principal: client.Principal}
	c.size = uint32(wire.FrameSizeBytes + len(r.Frame.Bytes()))
	if !b.Served().Has(r.Key, r.Version) {
		if r.Key != wire.KeyApiVersions {
			b.warnOfVersion(r, route)
			return nil, fmt.Errorf("version %d of %s is not served: %d to %d are",
				r.Version, route.API.Name, route.Min, route.Max)
		}
		var header wire.Reader
		header.Reset(r.Frame.Bytes())
		wire.ReadRequestHeader(&header)
		if err := header.Err(); err != nil {
			return nil, fmt.Errorf("decode the header of %s: %w", route.API.Name, err)
		}
		c.Version = 0
		c.finish = FinishFunc(func() wire.Message { return b.Served().UnsupportedVersion() })
		return c, nil
	}
	body := &client.decoder
	body.Reset(r.Frame.Bytes())
	c.ClientID = wire.ReadClientID(body)
	c.message = route.NewRequest()
	c.message.Decode(body, r.Version)
	err = body.Err()
	body.Reset(nil) // an idle connection must not keep the frame
	if err != nil {
		return nil, fmt.Errorf("decode %s: %w", route.API.Name, err)
	}
	if route.begin != nil {
		b.Quotas.begin(c)
	}
	return c, nil
}

// warnOfVersion logs the reason for a closed connection, of which the client sees only the end.
func (b *Broker) warnOfVersion(r server.Request, route *Route) {
	const maxClientID = 255
	var header wire.Reader
	header.Reset(r.Frame.Bytes())
	id := wire.ReadClientID(&header)
	b.limited.Warn("closing a client connection: its API version is not supported", "remote", r.Connection.RemoteAddr,
		"client", id[:min(len(id), maxClientID)], "api", route.API.Name, "version", r.Version, "min", route.Min, "max", route.Max)
}
