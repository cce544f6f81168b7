package startcmd

import (
	"net"
	"regexp"
	"strings"

	"millrace/cmd/millrace/internal/securecmd"
)

var listenError = regexp.MustCompile(`listen (?:on|tcp) (\S*:(\d+)): `)

// addressHint names the address that is in use, and the setting that has chosen it.
func addressHint(err error, p setup) string {
	m := listenError.FindStringSubmatch(err.Error())
	if m == nil {
		return "another process uses a client or peer address of this broker"
	}
	address, port := m[1], m[2]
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
