package startcmd

import (
	"net"
	"strings"

	"millrace/cmd/millrace/internal/securecmd"
)

// addressHint names the address that is in use, and the setting that has chosen it.
func addressHint(err error, p setup) string {
	address := listenAddress(err)
	_, port, splitErr := net.SplitHostPort(address)
	if splitErr != nil {
		return "another process uses a client or peer address of this broker"
	}
	if _, own, _ := net.SplitHostPort(p.config.Listen); own == port {
		return "address " + address + " is in use; choose another with --listen"
	}
	for listener := range strings.SplitSeq(p.config.Properties["listeners"], ",") {
		if strings.HasSuffix(strings.TrimSpace(listener), ":"+port) {
			return "address " + address + " is in use; stop the other process, or change listeners and advertised.listeners in the properties (with --secure, in the node's " +
				securecmd.PropertiesFile + ")"
		}
	}
	return "address " + address + " is in use; stop the other process, or choose another address: --peers and --peer-listen set the peer address, and --listen that for clients"
}
