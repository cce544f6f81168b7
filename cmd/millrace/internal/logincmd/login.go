package logincmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/clientconfig"
	"millrace/node/config"
)

// LoginCommand returns `millrace login`.
func LoginCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "login",
		Short: "Log in at an OpenID Connect provider",
		Long: "Shows a link and a code, waits until you have confirmed the code in a browser on any machine, and checks that the cluster accepts the token. " +
			"The client config names the provider, in " + config.SSOIssuer + " and " + config.SSOClientID + ". " +
			"With millrace.sso.redirect.url there is no code, and the browser must run on this machine.\n\n" +
			"Other commands with that client config then use the tokens, and refresh them. They are stored in millrace/tokens in the user's " +
			"configuration directory (~/.config on Linux), or in " + clientconfig.TokensVariable + ".",
		Example:     "  millrace login --client-config sso.properties\n  millrace login --profile prod",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE:        func(c *cobra.Command, _ []string) error { return logIn(c, s) },
	}
	s.ClientFlags(c)
	return c
}

// loginOf returns the provider of the connection's client config.
func loginOf(s *cli.Session) (*clientconfig.Login, error) {
	if err := s.Resolve(); err != nil {
		return nil, err
	}
	if s.Config.Login == nil {
		return nil, &cli.Failure{Exit: cli.ExitUsage, Message: "no identity provider is configured",
			Hint: "set " + config.SSOIssuer + " and " + config.SSOClientID + " in the file of --client-config; see docs/sso.md"}
	}
	return s.Config.Login, nil
}

func logIn(c *cobra.Command, s *cli.Session) error {
	login, err := loginOf(s)
	if err != nil {
		return err
	}
	refreshable, err := login.LogIn(c.Context(), func(page, code string) {
		if code == "" {
			fmt.Fprintf(s.Err, "open %s in a browser on this machine\n", page)
			return
		}
		fmt.Fprintf(s.Err, "open %s and confirm the code %s\n", page, code)
	})
	if err != nil {
		return err
	}
	if !refreshable {
		s.Note("the provider granted no refresh token, so the login ends with the access token; it may need the scope offline_access")
	}
	client, err := s.Connect(c.Context())
	if err != nil {
		s.Note("logged in at %s, but the token could not be used with the cluster", login.Issuer)
		if problem := login.TokenProblem(); problem != "" {
			s.Note("%s", problem)
		}
		return err
	}
	client.Close()
	result := struct {
		Issuer      string `json:"issuer"`
		Refreshable bool   `json:"refreshable"`
	}{login.Issuer, refreshable}
	return s.Print(result, func() error {
		_, err := cli.Printf(s.Out, "logged in at %s; the cluster at %s accepts the token\n", login.Issuer, strings.Join(s.Brokers, ","))
		return err
	})
}

// LogoutCommand returns `millrace logout`.
func LogoutCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "logout",
		Short: "Delete the tokens of `millrace login`, and revoke them at the provider",
		Long: "Deletes the stored tokens, and revokes the refresh token if the provider has an endpoint for that. It exits with 1 if the revocation fails. " +
			"Brokers accept a copy of the access token until it expires.",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE:        func(c *cobra.Command, _ []string) error { return logOut(c, s) },
	}
	s.ClientFlags(c)
	return c
}

func logOut(c *cobra.Command, s *cli.Session) error {
	login, err := loginOf(s)
	if err != nil {
		return err
	}
	out, err := login.LogOut(c.Context())
	if err != nil {
		return err
	}
	text := "deleted the tokens of " + login.Issuer
	switch {
	case !out.LoggedIn:
		text = "not logged in at " + login.Issuer
	case errors.Is(out.NotRevoked, clientconfig.ErrNoRevocation):
		s.Note("%v, so a copy of the refresh token stays valid", out.NotRevoked)
	case out.NotRevoked != nil:
		return &cli.Failure{Exit: cli.ExitFailed, Message: text + ", but could not revoke the refresh token: " + out.NotRevoked.Error(),
			Hint: "if the tokens may have been copied, end the session at the provider"}
	}
	if out.AccessExpires.After(time.Now()) {
		text += "; a copy of the access token is valid until " + human.Date(out.AccessExpires)
	}
	result := struct {
		Issuer  string `json:"issuer"`
		Deleted bool   `json:"deleted"`
	}{login.Issuer, out.LoggedIn}
	return s.Print(result, func() error {
		_, err := cli.Printf(s.Out, "%s\n", text)
		return err
	})
}
