package core

import (
	"errors"
	"log/slog"
	"strings"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
)

// SASLSession is the authentication state of a connection to a SASL listener. It belongs to the read task.
type SASLSession interface {
	// Admit returns an error, which closes the connection, if the client may not send this API in its current state.
	Admit(key int16) error
	// HandleToken handles a SASL token without a request header, as clients send after SaslHandshake version 0.
	HandleToken(k *Client, r server.Request) (server.Finisher, error)
}

// clientFor returns the client of a connection, and creates it for the first request. On an SSL listener the principal comes
// from the client certificate, if there is one.
func (b *Broker) clientFor(c *server.Connection) (*Client, error) {
	if c.State != nil {
		return c.State.(*Client), nil
	}
	if d, ok := c.Conn().(*delegatedConn); ok {
		k := b.newClient(c)
		k.Principal = d.who
		return k, nil
	}
	l := b.ListenerOf(c)
	if l.Protocol.Login() {
		if b.registry.newSASLSession == nil {
			return nil, errors.New("no feature provides SASL")
		}
		k := b.newClient(c)
		k.SASL = b.registry.newSASLSession(l)
		return k, nil
	}
	if c.Identity == "" || l.Protocol != config.SSL {
		return b.newClient(c), nil
	}
	user, err := l.Mapping.User(strings.TrimPrefix(c.Identity, host.EmptyIdentity))
	if err != nil {
		return nil, err
	}
	k := b.newClient(c)
	k.Principal = &access.Who{Principals: []string{"User:" + user}, Host: k.Principal.Host}
	return k, nil
}

// allowedBeforeAuthentication reports whether unauthenticated clients may send an API.
func allowedBeforeAuthentication(key int16) bool {
	return key == wire.KeySaslHandshake || key == wire.KeyApiVersions || key == wire.KeySaslAuthenticate
}

// warnNoUsers warns at startup that the initial users were ignored and the cluster has none: only a new cluster gets them.
func warnNoUsers(image *catalog.Image, first []catalog.User, log *slog.Logger) {
	if len(first) > 0 && image.ClusterID != "" && image.Users.Len() == 0 {
		log.Warn("the cluster has no users, because initial users are created in a new cluster only: restart without --secure, "+
			"add the administrator with `millrace secure client NAME --client-config /dev/null`, then restart with --secure", "name", first[0].Name)
	}
}
