package securecmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/auth/authority"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/system/osfile"
	"millrace/internal/system/textfile"
	"millrace/node/config"
)

// clientFiles generates a user's configuration files, one for each client library.
type clientFiles struct {
	dir     string // the final directory, for paths inside the files
	ca      []byte
	brokers string
}

// caFile holds the CA certificate, for clients that cannot take it inline.
const caFile = "authority.pem"

// write writes a user's files to a directory.
func (f clientFiles) write(dir, name, password string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(dir, caFile)); err != nil {
		if err := writePrivate(filepath.Join(dir, caFile), f.ca); err != nil {
			return err
		}
	}
	for kind, text := range map[string]string{
		".java.properties":       f.java(name, password),
		".librdkafka.properties": f.librdkafka(name, password),
		".franz.go.txt":          f.franz(name, password),
	} {
		if err := replacePrivate(filepath.Join(dir, name+kind), []byte(text)); err != nil {
			return err
		}
	}
	return nil
}

func (f clientFiles) java(name, password string) string {
	return "# For Java's clients and tools (--command-config), and for millrace (--client-config). It needs no other file.\n" +
		"bootstrap.servers=" + f.brokers + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n" +
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  username=" + escapeProperty(config.QuoteJAAS(name)) +
		" password=" + escapeProperty(config.QuoteJAAS(password)) + ";\n" +
		"ssl.truststore.type=PEM\n" + javaTrustProperty(f.ca) + "\n"
}

// javaTrustProperty returns the property with inline CA certificates. Kafka's parser needs a line break between two of them.
func javaTrustProperty(trusted []byte) string {
	text := strings.ReplaceAll(strings.TrimSpace(string(trusted)), "-\n-", "-\\n\n-")
	return "ssl.truststore.certificates=" + strings.ReplaceAll(text, "\n", " \\\n  ")
}

func (f clientFiles) librdkafka(name, password string) string {
	return "# For librdkafka: kcat -F FILE, or the configuration of clients for Python, Go, Node, .NET and others.\n" +
		"bootstrap.servers=" + f.brokers + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n" +
		"sasl.username=" + name + "\nsasl.password=" + password + "\nssl.ca.location=" + filepath.Join(f.dir, caFile) + "\n"
}

func (f clientFiles) franz(name, password string) string {
	var seeds []string
	for b := range strings.SplitSeq(f.brokers, ",") {
		seeds = append(seeds, strconv.Quote(b))
	}
	return `// For franz-go. Imports: crypto/tls, crypto/x509, github.com/twmb/franz-go/pkg/kgo and .../pkg/sasl/scram
authority := x509.NewCertPool()
authority.AppendCertsFromPEM([]byte(` + "`" + string(f.ca) + "`" + `))
client, err := kgo.NewClient(
	kgo.SeedBrokers(` + strings.Join(seeds, ", ") + `),
	kgo.DialTLSConfig(&tls.Config{RootCAs: authority}),
	kgo.SASL(scram.Auth{User: ` + strconv.Quote(name) + `, Pass: ` + strconv.Quote(password) + `}.AsSha512Mechanism()),
)
`
}

func clientCommand(s *cli.Session) *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "client NAME",
		Short: "Add a user and write its client configuration files",
		Long: "Add a user with a generated password, and write its client configuration files. An existing user gets a new password. " +
			"Grant permissions with `millrace acl allow`. Without --client-config the command authenticates as the administrator " +
			"created by `init`.",
		Example: "  millrace secure client shop\n  millrace acl allow shop produce orders",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if name := args[0]; !usableAsFileName(name) {
				return cli.Usage(c, fmt.Errorf("%s: the user name must be usable as a file name", human.Printable(name)))
			}
			return addClient(c.Context(), s, cli.AbsPath(dir), args[0])
		},
	}
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	c.Flags().StringVar(&dir, "dir", DefaultDir, "directory created by `millrace secure init`")
	s.DestroysIf(c, cli.Changes(), "if the user exists", func(c *cobra.Command, args []string) string {
		if !userExists(c.Context(), s, cli.AbsPath(dir), args[0]) {
			return ""
		}
		return fmt.Sprintf("Replace the password of user %s, so that clients with the old one cannot connect", human.Printable(args[0]))
	})
	return c
}

// userExists is false after an error, which the command then meets and reports itself.
func userExists(ctx context.Context, s *cli.Session, dir, name string) bool {
	if defaultToAdministrator(s, dir) != nil {
		return false
	}
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		_, err := k.Users(ctx, name)
		return err
	})
	return err == nil
}

// defaultToAdministrator makes a session without --client-config authenticate as the administrator of a directory.
func defaultToAdministrator(s *cli.Session, dir string) (err error) {
	if s.ConfigFile == "" {
		s.ConfigFile, err = administratorFile(dir)
	}
	return err
}

// usableAsFileName reports whether a user's name can begin the names of its files.
func usableAsFileName(name string) bool {
	if file := name + ".properties"; runtime.GOOS == "windows" && osfile.EscapeName(file) != file {
		return false
	}
	return name != "" && !strings.ContainsAny(name, "/\\\r\n") && !strings.HasPrefix(name, ".")
}

// checkCase refuses a user whose files would replace those of another, on a file system that ignores case.
func checkCase(dir, name string) error {
	file := name + ".java.properties"
	if _, err := os.Lstat(filepath.Join(dir, file)); err != nil {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == file }) {
		return err
	}
	return &cli.Failure{Exit: cli.ExitExists, Message: dir + " has the files of a user whose name differs from " + human.Printable(name) + " only in case",
		Hint: "this file system ignores case: choose another name, or add the user with `millrace user add`"}
}

// addClient creates the user before its files, which would be useless without it.
func addClient(ctx context.Context, s *cli.Session, dir, name string) error {
	signer, err := readCA(dir, "clients")
	if err != nil {
		return err
	}
	if err := checkCase(filepath.Join(dir, "clients"), name); err != nil {
		return err
	}
	if err := defaultToAdministrator(s, dir); err != nil {
		return err
	}
	password, done := rand.Text(), "added"
	err = s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		switch _, err := k.Users(ctx, name); {
		case err == nil:
			done = "changed the password of"
		case !errors.Is(err, kerr.ResourceNotFound):
			return err
		}
		_, err := k.SetPassword(ctx, name, password, []string{"SCRAM-SHA-256", "SCRAM-SHA-512"})
		return err
	})
	if err != nil {
		return err
	}
	files := clientFiles{dir: filepath.Join(dir, "clients"), ca: signer.PEM, brokers: strings.Join(s.Brokers, ",")}
	if s.Config.TLS == nil { // the cluster is still open, and its TLS listeners may have other ports
		files.brokers = cmp.Or(secureAddresses(dir), files.brokers)
	}
	if err := files.write(files.dir, name, password); err != nil {
		return err
	}
	made := filepath.Join(files.dir, name+".java.properties")
	if s.JSON {
		return s.PrintJSON(map[string]any{"user": name, "clientConfig": made})
	}
	fmt.Fprintf(s.Out, "%s user %s; its client configuration is in %s and the files next to it\n", done, human.Printable(name), cli.RelPath(made))
	return nil
}

// administratorFile returns the client file of the cluster's first administrator.
func administratorFile(dir string) (string, error) {
	all, err := filepath.Glob(filepath.Join(dir, "node-*", PropertiesFile))
	if err == nil && len(all) > 0 {
		var text []byte
		if text, err = os.ReadFile(all[0]); err == nil {
			var p map[string]string
			if p, err = config.ParseProperties(text); err == nil {
				first, _, _ := strings.Cut(strings.TrimPrefix(p["super.users"], "User:"), ";")
				return filepath.Join(dir, "clients", first+".java.properties"), nil
			}
		}
	}
	return "", &cli.Failure{Exit: cli.ExitUsage, Message: "cannot determine the administrator: specify --client-config", Hint: "or --dir, the directory created by `millrace secure init`"}
}

// secureAddresses returns the client addresses of a directory's nodes, as bootstrap.servers; "" if none is known.
func secureAddresses(dir string) string {
	files, _ := filesIn(dir, filepath.Join("node-*", PropertiesFile))
	var list []string
	for _, file := range files {
		text, _ := textfile.Load(file) // an unreadable file names no address
		p, _ := config.ParseProperties(text)
		first, _, _ := strings.Cut(p["advertised.listeners"], ",")
		if _, at, ok := strings.Cut(first, "://"); ok {
			list = append(list, at)
		}
	}
	return strings.Join(list, ",")
}

// readCA reads the CA "brokers" or "clients". Its PEM has all certificates to trust, which are two during a rotation.
func readCA(dir, name string) (*authority.Authority, error) {
	a, err := readOneCA(dir, name)
	if err != nil {
		return nil, err
	}
	for _, other := range []string{name + nextCA, name + previousCA} {
		if !cli.Exists(caPath(dir, other)) {
			continue
		}
		b, err := readOneCA(dir, other)
		if err != nil {
			return nil, err
		}
		a.PEM = append(a.PEM, b.PEM...)
	}
	return a, nil
}

func readOneCA(dir, name string) (*authority.Authority, error) {
	file := caPath(dir, name)
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, &cli.Failure{Exit: cli.ExitNotFound, Message: "missing file " + cli.RelPath(file), Hint: "create it with `millrace secure init`, or point --dir at its directory"}
	}
	if err != nil {
		return nil, err
	}
	a, err := authority.Read(authority.Pair{Certificate: text, Key: text})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return a, nil
}
