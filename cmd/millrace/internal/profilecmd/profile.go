package profilecmd

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
)

// Command returns `millrace profile`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "profile",
		SuggestFor: []string{"context", "profiles"},
		Short:      "Save connection settings under a name, and switch between clusters",
		Long: "A profile is a name for --brokers, --client-config and --registry. A command uses the profile given by --profile. Without that flag " +
			"it uses the current profile, unless brokers or a client config are given by a flag or the environment. " + cli.ProfileVariable +
			" overrides which profile is current.\n\n" +
			"Profiles are stored in millrace/profiles.json in the user's configuration directory (~/.config on Linux), or in " +
			cli.ProfilesFileVariable + ". They hold the path of the client config, not its secrets.",
		Example: "  millrace profile create prod -b k1:9092 --client-config admin.properties\n" +
			"  millrace topic list --profile prod\n  millrace profile use prod",
	}
	cli.Family(c)
	c.AddCommand(createCommand(s), listCommand(s), useCommand(s), deleteCommand(s))
	return c
}

var validName = regexp.MustCompile(`^[\pL\pN][\pL\pN._-]*$`)

func createCommand(s *cli.Session) *cobra.Command {
	var given cli.Connection
	var replace bool
	c := &cobra.Command{
		Use:         "create NAME",
		SuggestFor:  []string{"add", "set"},
		Short:       "Create a profile, without making it the current one",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			created, err := newProfile(args[0], given)
			if err != nil {
				return cli.Usage(c, err)
			}
			done := fmt.Sprintf("saved profile %[1]s; select it with --profile %[1]s or `millrace profile use %[1]s`", created.Name)
			return change(s, done, func(p *cli.Profiles) error {
				if i, err := p.Index(created.Name); err == nil && replace {
					p.All = slices.Delete(p.All, i, i+1)
				} else if err == nil {
					return &cli.Failure{Exit: cli.ExitExists, Message: "profile " + created.Name + " already exists", Hint: "--replace overwrites it"}
				}
				p.All = append(p.All, created)
				slices.SortFunc(p.All, func(a, b cli.Profile) int { return strings.Compare(a.Name, b.Name) })
				return nil
			})
		},
	}
	f := c.Flags()
	f.StringSliceVarP(&given.Brokers, "brokers", "b", nil, "bootstrap brokers as host:port, comma separated (default: those of the client config)")
	f.StringVar(&given.ConfigFile, "client-config", "", "Kafka client properties `FILE` with TLS and SASL settings")
	f.StringVar(&given.Registry, "registry", "", "`URL` of the Schema Registry (default: that of the client config, or the brokers' own)")
	f.BoolVar(&replace, "replace", false, "overwrite a profile of the same name")
	f.SetNormalizeFunc(cli.NormalizeFlag)
	return c
}

// newProfile validates the settings of a profile, without contacting the cluster.
func newProfile(name string, given cli.Connection) (cli.Profile, error) {
	p := cli.Profile{Name: name, Registry: given.Registry}
	for _, b := range given.Brokers {
		if b = strings.TrimSpace(b); b != "" {
			p.Brokers = append(p.Brokers, b)
		}
	}
	if !validName.MatchString(name) {
		return p, fmt.Errorf("%q: a profile name has letters, digits, and . _ - after the first character", name)
	}
	if urls, err := cli.ParseRegistryURLs(p.Registry); err != nil {
		return p, err
	} else if slices.ContainsFunc(urls, func(u *url.URL) bool { return u.User != nil }) {
		return p, errors.New("a profile holds no secrets: set the registry's credentials as basic.auth.user.info in the client config")
	}
	inFile := false
	if given.ConfigFile != "" {
		if err := given.Resolve(); err != nil {
			return p, err
		}
		p.ClientConfig, inFile = cli.AbsPath(given.ConfigFile), len(given.Config.Brokers) > 0
	}
	if len(p.Brokers) == 0 && !inFile {
		return p, errors.New("specify --brokers, or a --client-config with bootstrap.servers")
	}
	return p, nil
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list",
		SuggestFor:  []string{"ls", "current", "print", "describe"},
		Short:       "List the profiles, and mark the current one",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(*cobra.Command, []string) error {
			p, err := cli.LoadProfiles()
			if err != nil {
				return err
			}
			if name := os.Getenv(cli.ProfileVariable); name != "" {
				p.Current = name
			}
			if s.JSON {
				return s.PrintJSON(p)
			}
			defer noteOverride(s, p.Current, cli.BrokersVariable, cli.ClientConfigVariable)
			return cli.List[cli.Profile]{
				Empty:   "no profiles; create one with `millrace profile create NAME --brokers HOST:PORT`",
				Columns: []string{"PROFILE", "BROKERS", "CLIENT CONFIG", ""},
				Row: func(one *cli.Profile) []any {
					remark := ""
					if one.Name == p.Current {
						remark = "current"
					}
					return []any{one.Name, human.OrDash(strings.Join(one.Brokers, ",")), human.OrDash(one.ClientConfig), remark}
				},
			}.Print(s, p.All)
		},
	}
}

// noteOverride warns if the environment keeps commands from using the current profile.
func noteOverride(s *cli.Session, current string, variables ...string) {
	for _, name := range variables {
		if current != "" && os.Getenv(name) != "" {
			s.Note("%s is set, and takes precedence over the current profile", name)
		}
	}
}

func useCommand(s *cli.Session) *cobra.Command {
	var none bool
	c := &cobra.Command{
		Use:         "use NAME | use --none",
		SuggestFor:  []string{"switch", "select", "clear"},
		Short:       "Make a profile the current one",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			if none == (len(args) == 1) {
				return cli.Usage(c, errors.New("specify either a profile or --none"))
			}
			if none {
				return change(s, "no profile is current", func(p *cli.Profiles) error {
					p.Current = ""
					return nil
				})
			}
			err := change(s, "the current profile is "+args[0], func(p *cli.Profiles) error {
				_, err := p.Index(args[0])
				p.Current = args[0]
				return err
			})
			if err == nil {
				noteOverride(s, args[0], cli.BrokersVariable, cli.ClientConfigVariable, cli.ProfileVariable)
			}
			return err
		},
	}
	c.Flags().BoolVar(&none, "none", false, "use no profile, and so the default address")
	return c
}

func deleteCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "delete NAME",
		SuggestFor:  []string{"remove", "rm"},
		Short:       "Delete a profile; its client config stays",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(_ *cobra.Command, args []string) error {
			return change(s, "deleted profile "+args[0], func(p *cli.Profiles) error {
				i, err := p.Index(args[0])
				if err != nil {
					return err
				}
				p.All = slices.Delete(p.All, i, i+1)
				if p.Current == args[0] {
					p.Current = ""
				}
				return nil
			})
		},
	}
}

// change edits the profiles file, and prints done or, with --json, the new content.
func change(s *cli.Session, done string, edit func(*cli.Profiles) error) error {
	p, err := cli.LoadProfiles()
	if err != nil {
		return err
	}
	if err := edit(p); err != nil {
		return err
	}
	if err := p.Save(); err != nil {
		return err
	}
	return s.Print(p, func() error {
		_, err := cli.Printf(s.Out, "%s\n", done)
		return err
	})
}
