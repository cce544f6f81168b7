package securecmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/base/human"
	"millrace/internal/system/textfile"
	"millrace/node/config"
)

func addCommand(s *cli.Session) *cobra.Command {
	var dir string
	var hosts []string
	c := &cobra.Command{
		Use:        "add ID@HOST[:PORT]",
		SuggestFor: []string{"node", "broker", "join"},
		Short:      "Generate the files for an additional broker",
		Long: "Generate properties and certificates for an additional broker, signed by the existing CAs. Copy its directory to its " +
			"machine, and start it there with --secure and --join. It authenticates to the other brokers with its certificate. For " +
			"the first start only, " + cli.ClientConfigVariable + " must name the client file of a user with DESCRIBE on the cluster, such as the administrator.",
		Example:     "  millrace secure add 4@k4.example\n  millrace start --secure --join k1.example:9092",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			all, err := parseSecureNodes(args)
			if err == nil {
				err = checkHosts(hosts)
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return addNode(s, cli.AbsPath(dir), all[0], hosts)
		},
	}
	c.Flags().StringVar(&dir, "dir", DefaultDir, "directory created by `millrace secure init`")
	c.Flags().StringSliceVar(&hosts, "hosts", nil, "additional host names for the certificates, such as a load balancer's")
	return c
}

func addNode(s *cli.Session, dir string, n secureNode, hosts []string) error {
	var signers [2]*authority.Authority
	for i, name := range bothCAs {
		var err error
		if signers[i], err = readCA(dir, name); err != nil {
			return err
		}
	}
	own := filepath.Join(dir, n.name())
	if cli.Exists(own) {
		return &cli.Failure{Exit: cli.ExitExists, Message: cli.RelPath(own) + " already exists", Hint: "`millrace secure renew` renews its certificates"}
	}
	superUser, at, err := findAdministrator(dir)
	if err != nil {
		return err
	}
	// A single broker set up by an older release has no peer certificate.
	upgraded, err := addPeers(dir, signers[0])
	if err != nil {
		return err
	}
	if err := writeNode(own, n, []secureNode{n}, signers, hosts, initialUser{name: superUser}); err != nil {
		return errors.Join(err, os.RemoveAll(own))
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"dir": own, "node": n.id, "changed": upgraded})
	}
	for _, changed := range upgraded {
		s.Note("%s now has a peer certificate: copy it to its machine too, and restart that broker", changed)
	}
	client := filepath.Join(dir, "clients", superUser+".java.properties")
	fmt.Fprintf(s.Out, "created %s: copy it to the machine of node %d as %s, and start it there as a user with DESCRIBE on the cluster:\n"+
		"  %s=%s millrace start --secure --join %s\n",
		cli.RelPath(own), n.id, DefaultDir, cli.ClientConfigVariable, human.ShellArgument(cli.RelPath(client), "FILE"), at)
	return nil
}

// findAdministrator returns the super user and a client address from the existing nodes' properties.
func findAdministrator(dir string) (name, at string, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "node-*", PropertiesFile))
	if err != nil {
		return "", "", err
	}
	for _, file := range files {
		text, err := textfile.Load(file)
		if err != nil {
			return "", "", err
		}
		p, err := config.ParseProperties(text)
		if err != nil {
			return "", "", fmt.Errorf("%s: %w", file, err)
		}
		first, _, _ := strings.Cut(p["super.users"], ";")
		name, is := strings.CutPrefix(strings.TrimSpace(first), "User:")
		first, _, _ = strings.Cut(p["advertised.listeners"], ",")
		if _, at, ok := strings.Cut(first, "://"); is && ok {
			return name, at, nil
		}
	}
	return "", "", &cli.Failure{Exit: cli.ExitNotFound, Message: "no " + PropertiesFile + " in " + cli.RelPath(dir) + " names an administrator and an address",
		Hint: "keep one node's directory there, as `millrace secure init` created it"}
}

// addPeers issues peer certificates to the nodes that lack one, and returns their directories.
func addPeers(dir string, signer *authority.Authority) (changed []string, err error) {
	nodes, err := filepath.Glob(filepath.Join(dir, "node-*"))
	if err != nil {
		return nil, err
	}
	slices.Sort(nodes)
	for _, node := range nodes {
		if cli.Exists(filepath.Join(node, PeerFile)) || !cli.Exists(filepath.Join(node, PropertiesFile)) {
			continue
		}
		if err := writePeer(node, filepath.Base(node), signer, time.Now()); err != nil {
			return changed, err
		}
		changed = append(changed, cli.RelPath(node))
	}
	return changed, nil
}

// writePeer writes a broker's peer certificate and the peer CA's certificate.
func writePeer(dir, name string, signer *authority.Authority, now time.Time) error {
	peer, err := signer.Issue(authority.Request{Name: name, Hosts: []string{name}, From: now.Add(-time.Hour), To: now.AddDate(0, 0, certificateDays)})
	if err != nil {
		return err
	}
	if err := writePrivate(filepath.Join(dir, PeerCAFile), signer.PEM); err != nil {
		return err
	}
	return writePrivate(filepath.Join(dir, PeerFile), peer.Key, peer.Certificate)
}
