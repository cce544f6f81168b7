package startcmd

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web"
)

// defaultRegistry is where clients and tutorials expect a Schema Registry.
const defaultRegistry = "127.0.0.1:8081"

func (o *options) addAPIFlags(f *pflag.FlagSet) {
	f.StringVar(&o.apis.Registry, "registry", "", "also serve the Schema Registry on this `HOST:PORT`; with --nodes, only node 1 does")
	f.Lookup("registry").NoOptDefVal = defaultRegistry
	f.StringVar(&o.apis.REST, "rest", "", "also serve the REST proxy and /t/TOPIC on this `HOST:PORT`; with --nodes, only node 1 does")
	f.StringVar(&o.apis.Console, "console", web.ConsoleOn, "web console on the --http address: on, read (no changes) or off")
	f.StringVar(&o.apis.OnHTTP, "http-apis", web.APIsAuto,
		"serve the APIs and the console on the --http address: on, off, or auto (to other machines only if users must authenticate)")
	f.StringSliceVar(&o.apis.Hosts, "http-host", nil, "a further host `NAME` by which clients reach the HTTP APIs, or *.DOMAIN; may be repeated")
	f.StringSliceVar(&o.apis.Origins, "http-origin", nil, "let web pages of this `ORIGIN` call the HTTP APIs (CORS); may be repeated")
	f.StringVar(&o.apis.PublicURL, "http-public-url", "", "the `URL`, with any path prefix, at which a reverse proxy serves the HTTP APIs and the console")
}

// arguments accepts `--registry HOST:PORT` for `--registry=HOST:PORT`, which pflag does not for a flag with an optional value.
func (o *options) arguments(c *cobra.Command, args []string) error {
	i := slices.IndexFunc(args, func(arg string) bool {
		_, port, err := net.SplitHostPort(arg)
		return err == nil && strings.Trim(port, "0123456789") == ""
	})
	if i >= 0 && o.apis.Registry == defaultRegistry {
		o.apis.Registry, args = args[i], slices.Delete(slices.Clone(args), i, i+1)
	}
	return o.secureArgument(c, args)
}

// announceAPIs prints the addresses of the APIs, once for a cluster in this process.
// Scripts read one line for each broker from the standard output, so this goes to the standard error.
func announceAPIs(s *cli.Session, n *startedNode, registryURL string) {
	var parts []string
	if url := n.broker.ConsoleURL(); url != "" {
		parts = append(parts, "console at "+url)
	}
	if registryURL != "" {
		parts = append(parts, "schema registry at "+registryURL)
	}
	if n.config.APIs.REST != "" {
		parts = append(parts, "REST proxy at "+n.broker.RESTURL())
	}
	if len(parts) > 0 && (!n.several || n.id == 1) {
		fmt.Fprintln(s.Err, "millrace:", strings.Join(parts, ", "))
	}
}
