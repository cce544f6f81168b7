package trial

import (
	"bytes"
	"slices"

	"millrace/node/host"
)

// dialWithoutHistories returns a broker's dialer for sources that seem to record no histories, as Kafka and release
// 0.2.0. Its mirrors must then compare records.
func dialWithoutHistories(b *broker) host.Dialer {
	return func(_, addr string, deadline host.Instant) (host.Conn, error) {
		c, err := b.booting.Transport.Dial(addr, deadline)
		if err != nil {
			return nil, err
		}
		return historyHider{c}, nil
	}
}

// historyHider renames the admin call for histories, which the peer then rejects as unknown.
type historyHider struct{ host.Conn }

func (c historyHider) Send(parts ...host.Part) (int64, error) {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].Bytes = bytes.ReplaceAll(parts[i].Bytes, []byte(`"mirror.logs"`), []byte(`"mirror.none"`))
	}
	return c.Conn.Send(parts...)
}
