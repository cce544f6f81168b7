package millrace

import (
	"fmt"
	"os"

	"millrace/internal/clientconfig"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// sourceDialer connects mirrors to their sources. It reads the client properties for each connection, so that new credentials
// need no restart.
func sourceDialer(h *host.Host) host.Dialer {
	real := *h // Options.Tune may replace the transport, which plaintext connections then use
	return func(file, addr string, deadline host.Instant) (host.Conn, error) {
		if file == "" {
			return h.Transport.Dial(addr, deadline)
		}
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() || info.Size() > 1<<20 {
			return nil, fmt.Errorf("%s is not a properties file on this broker: every broker needs the file of --source-config at that path", file)
		}
		c, err := clientconfig.Load(file)
		if err != nil { // the cause may quote the file, which the client must not see
			h.Log.Debug("invalid client properties of a mirror", "reason", err)
			return nil, fmt.Errorf("%s or a file that it names is unreadable or invalid on this broker: `millrace mirror check` there shows why", file)
		}
		conn, err := c.Dial(addr, deadline.Sub(real.Clock.Now()))
		if err != nil {
			return nil, err
		}
		return machine.AdoptConn(real, conn)
	}
}
