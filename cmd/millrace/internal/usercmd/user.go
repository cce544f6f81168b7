package usercmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/internal/system/textfile"
)

// Command returns `millrace user`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "user",
		SuggestFor: []string{"users"},
		Short:      "Manage users for SASL password authentication",
		Long: "Manage users for the SASL mechanisms SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN. The cluster stores SCRAM credentials, " +
			"never passwords. A new user has no permissions: grant them with `millrace acl allow`. See docs/authentication.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, addCommand(s), listCommand(s), passwordCommand(s), deleteCommand(s))
	return c
}

// passwordOptions are the flags for setting a password.
type passwordOptions struct {
	file       string
	mechanisms []string
}

func (o *passwordOptions) flags(c *cobra.Command) {
	c.Flags().StringVar(&o.file, "password-file", "", "`FILE` with the password, - for standard input (default: generate one and print it)")
	c.Flags().StringSliceVar(&o.mechanisms, "mechanism", slices.Clone(changecheck.Mechanisms),
		"SCRAM mechanisms to store credentials for; either one also serves a listener with PLAIN")
}

// secret reads the password, or generates one.
func (o *passwordOptions) secret(in io.Reader) (password string, generated bool, err error) {
	if o.file == "" {
		return rand.Text(), true, nil
	}
	text, err := textfile.ReadInput(o.file, in)
	if err != nil {
		return "", false, &cli.Failure{Exit: cli.ExitUsage, Message: "--password-file: " + err.Error()}
	}
	return strings.TrimRight(string(text), "\r\n"), false, nil
}

func addCommand(s *cli.Session) *cobra.Command {
	var o passwordOptions
	c := &cobra.Command{
		Use:         "add NAME",
		Aliases:     []string{"create"},
		Short:       "Add a user, with a generated password or one from a file",
		Example:     "  millrace user add bob\n  millrace user add bob --password-file bobs-password",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE:        func(c *cobra.Command, args []string) error { return setPassword(c.Context(), s, args[0], &o, false) },
	}
	o.flags(c)
	return c
}

func passwordCommand(s *cli.Session) *cobra.Command {
	var o passwordOptions
	c := &cobra.Command{
		Use:     "password NAME",
		Short:   "Change a user's password",
		Long:    "Change a user's password. Existing connections stay open unless connections.max.reauth.ms ends them.",
		Example: "  millrace user password bob",
		Args:    cobra.ExactArgs(1),
		RunE:    func(c *cobra.Command, args []string) error { return setPassword(c.Context(), s, args[0], &o, true) },
	}
	o.flags(c)
	s.Destroys(c, cli.Ask("Replace the password of user %s, so that clients with the old one cannot connect"))
	return c
}

// setPassword sets the password of a user, who must exist if there is true and must not otherwise.
func setPassword(ctx context.Context, s *cli.Session, name string, o *passwordOptions, there bool) error {
	password, generated, err := o.secret(s.In)
	if err != nil {
		return err
	}
	return s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		_, err := k.Users(ctx, name)
		switch {
		case there && err != nil:
			return err
		case !there && err == nil:
			return &cli.Failure{Exit: cli.ExitExists, Message: "user " + human.Printable(name) + " already exists", Hint: "`millrace user password` changes the password"}
		case err != nil && !errors.Is(err, kerr.ResourceNotFound):
			return err
		}
		change := &changecheck.User{Name: name, New: !there, Password: password, Mechanisms: o.mechanisms}
		warnings, err := s.Checker(ctx, k).Approve(ctx, changecheck.Consent{}, change)
		if err != nil {
			return err
		}
		u, err := k.SetPassword(ctx, name, password, o.mechanisms)
		if err != nil {
			return err
		}
		u.Warnings = warnings
		if generated {
			u.Password = password
		}
		return printUser(s, u, map[bool]string{true: "changed the password of", false: "added"}[there])
	})
}

func printUser(s *cli.Session, u admin.User, done string) error {
	if s.JSON {
		return s.PrintJSON(u)
	}
	for _, warning := range u.Warnings {
		s.Note("warning: %s", warning)
	}
	if u.Password == "" {
		_, err := fmt.Fprintf(s.Out, "%s user %s\n", done, human.Printable(u.User))
		return err
	}
	_, err := fmt.Fprintf(s.Out, "%s user %s; the password, shown only once, is %s\n", done, human.Printable(u.User), u.Password)
	return err
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list",
		SuggestFor:  []string{"ls"},
		Short:       "List users and their SCRAM mechanisms",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.Users(ctx)
				if err != nil {
					return err
				}
				return userList.Print(s, all)
			})
		},
	}
}

// userList is the output of the list command.
var userList = cli.List[admin.User]{
	Key:     "users",
	Empty:   "no users; add one with `millrace user add NAME`",
	Columns: []string{"USER", "MECHANISMS"},
	Row: func(u *admin.User) []any {
		return []any{human.Printable(u.User), strings.Join(u.Mechanisms, ", ")}
	},
}

func deleteCommand(s *cli.Session) *cobra.Command {
	var consent changecheck.Consent
	c := &cobra.Command{
		Use:        "delete NAME",
		SuggestFor: []string{"remove", "rm"},
		Short:      "Delete a user's credentials",
		Long: "Delete a user's credentials. The user's ACLs remain: remove its grants with " +
			"`millrace acl remove NAME --all`.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return deleteUser(ctx, s, k, args[0], consent)
			})
		},
	}
	cli.LockoutFlag(c, &consent.Lockout)
	c.Flags().BoolVar(&consent.Lockout, "force", false, "the same as --allow-lockout")
	s.Destroys(c, cli.Ask("Delete user %s"))
	return c
}

func deleteUser(ctx context.Context, s *cli.Session, k admin.Client, name string, consent changecheck.Consent) error {
	all, err := k.Users(ctx, name)
	if err != nil {
		return err
	}
	warnings, err := s.Checker(ctx, k).Approve(ctx, consent, &changecheck.User{Name: name, Delete: true})
	if err != nil {
		return err
	}
	if err := k.DeleteUsers(ctx, all); err != nil {
		return err
	}
	return s.PrintWarned(map[string]any{"deleted": name}, warnings, func() error {
		_, err := fmt.Fprintf(s.Out, "deleted user %s\n", human.Printable(name))
		return err
	})
}
