package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/textfile"
)

// userCommands are those of `millrace user`.
type userCommands struct{ *session }

func (s userCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "user",
		SuggestFor: []string{"users"},
		Short:      "Manage users for SASL password authentication",
		Long: "Manage users for the SASL mechanisms SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN. The cluster stores SCRAM credentials, " +
			"never passwords. A new user has no permissions: grant them with `millrace acl allow`. See docs/authentication.md.",
	}
	family(c)
	s.addClientCommands(c, s.add(), s.list(), s.password(), s.remove())
	return c
}

// onUser says which user an error is about.
type onUser struct {
	name   string
	err    error
	detail string
}

func (e onUser) Error() string { return fmt.Sprintf("user %s: %v", printable(e.name), e.err) }
func (e onUser) Unwrap() error { return e.err }

// Explain describes the error codes that are specific to users, and returns nil for others.
func (e onUser) Explain(code *kerr.Error) *failure {
	if errors.Is(code, kerr.ResourceNotFound) {
		return &failure{exit: exitNotFound, kafka: code.Message, message: "unknown user " + printable(e.name), hint: "see `millrace user list`"}
	}
	if e.detail != "" {
		return &failure{exit: exitRefused, kafka: code.Message, message: "user " + printable(e.name) + ": " + e.detail}
	}
	return nil
}

// mechanismNames are the names of SCRAM mechanisms by Kafka's numbers.
var mechanismNames = map[kadm.ScramMechanism]string{kadm.ScramSha256: "SCRAM-SHA-256", kadm.ScramSha512: "SCRAM-SHA-512"}

// listedUser is what the commands print about a user.
type listedUser struct {
	User       string   `json:"user"`
	Mechanisms []string `json:"mechanisms"`
	// Password is there when the command has drawn one.
	Password string `json:"password,omitempty"`

	credentials []kadm.CredInfo
}

// users asks for all users, or some; a missing one is an error.
func (k groupClient) users(ctx context.Context, names ...string) ([]listedUser, error) {
	all := []listedUser{}
	described, err := k.admin.DescribeUserSCRAMs(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("describing users: %w", err)
	}
	for _, d := range described.Sorted() {
		if d.Err != nil {
			return nil, onUser{d.User, d.Err, d.ErrMessage}
		}
		u := listedUser{User: d.User, credentials: d.CredInfos}
		for _, c := range d.CredInfos {
			u.Mechanisms = append(u.Mechanisms, mechanismNames[c.Mechanism])
		}
		slices.Sort(u.Mechanisms)
		all = append(all, u)
	}
	return all, nil
}

// newUser is the request for a user's password.
type newUser struct {
	file       string
	mechanisms []string
}

func (o *newUser) flags(c *cobra.Command) {
	c.Flags().StringVar(&o.file, "password-file", "", "`FILE` with the password, - for standard input (default: generate one and print it)")
	c.Flags().StringSliceVar(&o.mechanisms, "mechanism", []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}, "SCRAM mechanisms to store credentials for; either one also enables PLAIN")
}

// secret reads the password, or draws one.
func (o *newUser) secret(in io.Reader) (password string, drawn bool, err error) {
	var text []byte
	switch o.file {
	case "":
		return rand.Text(), true, nil
	case "-":
		if text, err = io.ReadAll(io.LimitReader(in, 1<<16)); err == nil {
			text, err = textfile.Decode(text)
		}
	default:
		text, err = textfile.ReadFile(o.file)
	}
	if err != nil {
		return "", false, &failure{exit: exitUsage, message: "--password-file: " + err.Error()}
	}
	text = bytes.TrimRight(text, "\r\n")
	if len(text) == 0 || bytes.ContainsAny(text, "\r\n") {
		return "", false, &failure{exit: exitUsage, message: "--password-file: the password must be a single non-empty line"}
	}
	return string(text), false, nil
}

// setPassword stores a user's SCRAM credentials for the given mechanisms.
func (k groupClient) setPassword(ctx context.Context, name, password string, mechanisms []string) (listedUser, error) {
	u := listedUser{User: name}
	var set []kadm.UpsertSCRAM
	for m, known := range mechanismNames {
		if slices.Contains(mechanisms, known) {
			set = append(set, kadm.UpsertSCRAM{User: name, Mechanism: m, Password: password, Iterations: 4096})
			u.Mechanisms = append(u.Mechanisms, known)
		}
	}
	if len(set) != len(mechanisms) || len(set) == 0 {
		return u, &failure{exit: exitUsage, message: fmt.Sprintf("--mechanism %s: must be SCRAM-SHA-256 or SCRAM-SHA-512", strings.Join(mechanisms, ",")), hint: "see `millrace user add --help`"}
	}
	slices.Sort(u.Mechanisms)
	return u, k.alterUser(ctx, name, nil, set)
}

// alterUser changes credentials one after the other: Kafka takes one of a user in a request.
func (k groupClient) alterUser(ctx context.Context, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	one := func(remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
		altered, err := k.admin.AlterUserSCRAMs(ctx, remove, set)
		if err != nil {
			return fmt.Errorf("altering user %s: %w", printable(name), err)
		}
		for _, r := range altered {
			if r.Err != nil {
				return onUser{name, r.Err, r.ErrMessage}
			}
		}
		return nil
	}
	for i := range remove {
		if err := one(remove[i:i+1], nil); err != nil {
			return err
		}
	}
	for i := range set {
		if err := one(nil, set[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// deleteUsers deletes all SCRAM credentials of the users.
func (k groupClient) deleteUsers(ctx context.Context, all []listedUser) error {
	for _, u := range all {
		var remove []kadm.DeleteSCRAM
		for _, credential := range u.credentials {
			remove = append(remove, kadm.DeleteSCRAM{User: u.User, Mechanism: credential.Mechanism})
		}
		if err := k.alterUser(ctx, u.User, remove, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s userCommands) add() *cobra.Command {
	var o newUser
	c := &cobra.Command{
		Use:     "add NAME",
		Short:   "Add a user, with a generated password or one from a file",
		Example: "  millrace user add bob\n  millrace user add bob --password-file bobs-password",
		Args:    cobra.ExactArgs(1),
		RunE:    func(c *cobra.Command, args []string) error { return s.set(c.Context(), args[0], &o, false) },
	}
	o.flags(c)
	return c
}

func (s userCommands) password() *cobra.Command {
	var o newUser
	c := &cobra.Command{
		Use:     "password NAME",
		Short:   "Change a user's password",
		Long:    "Change a user's password. Existing connections stay open unless connections.max.reauth.ms ends them.",
		Example: "  millrace user password bob",
		Args:    cobra.ExactArgs(1),
		RunE:    func(c *cobra.Command, args []string) error { return s.set(c.Context(), args[0], &o, true) },
	}
	o.flags(c)
	return c
}

// set gives a user a password, who is there already or is not.
func (s userCommands) set(ctx context.Context, name string, o *newUser, there bool) error {
	password, drawn, err := o.secret(s.in)
	if err != nil {
		return err
	}
	return s.ask(ctx, func(ctx context.Context, k groupClient) error {
		_, err := k.users(ctx, name)
		switch {
		case there && err != nil:
			return err
		case !there && err == nil:
			return &failure{exit: exitExists, message: "user " + printable(name) + " already exists", hint: "`millrace user password` changes the password"}
		case err != nil && !errors.Is(err, kerr.ResourceNotFound):
			return err
		}
		u, err := k.setPassword(ctx, name, password, o.mechanisms)
		if err != nil {
			return err
		}
		if drawn {
			u.Password = password
		}
		return s.printUser(u, map[bool]string{true: "changed the password of", false: "added"}[there])
	})
}

func (s userCommands) printUser(u listedUser, done string) error {
	if s.json {
		return s.printJSON(u)
	}
	if u.Password == "" {
		_, err := fmt.Fprintf(s.out, "%s user %s\n", done, printable(u.User))
		return err
	}
	_, err := fmt.Fprintf(s.out, "%s user %s; the password, shown only once, is %s\n", done, printable(u.User), u.Password)
	return err
}

func (s userCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List users and their SCRAM mechanisms",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				all, err := k.users(ctx)
				if err != nil {
					return err
				}
				return userList.print(s.session, all)
			})
		},
	}
}

// userList is the output of the list command.
var userList = listing[listedUser]{
	key:     "users",
	empty:   "no users; add one with `millrace user add NAME`",
	columns: []string{"USER", "MECHANISMS"},
	row: func(u *listedUser) []any {
		return []any{printable(u.User), strings.Join(u.Mechanisms, ", ")}
	},
}

func (s userCommands) remove() *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:        "delete NAME",
		SuggestFor: []string{"remove", "rm"},
		Short:      "Delete a user's credentials",
		Long:       "Delete a user's credentials. The user's ACLs remain: remove them with `millrace acl remove NAME --all`.",
		Args:       cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {

				all, err := k.users(ctx, args[0])
				if err == nil && !force {
					err = s.checkLockout(ctx, k, args[0])
				}
				if err != nil {
					return err
				}
				if err := k.deleteUsers(ctx, all); err != nil {
					return err
				}
				if s.json {
					return s.printJSON(map[string]any{"deleted": args[0]})
				}
				fmt.Fprintf(s.out, "deleted user %s\n", printable(args[0]))
				return nil
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "delete the authenticated user even if no other administrator is known")
	return c
}
