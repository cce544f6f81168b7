package cli

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/internal/client/clientconfig"
	"millrace/node/access"
)

// LockoutFlag adds the flag that accepts a lockout.
func LockoutFlag(c *cobra.Command, allow *bool) {
	c.Flags().BoolVar(allow, "allow-lockout", false, "allow changes that can take away your own access")
}

// WideningFlag adds the flag that accepts a widening of access.
func WideningFlag(c *cobra.Command, allow *bool) {
	c.Flags().BoolVar(allow, "allow-widening", false,
		"allow removals of ACLs after which clients may do more than before")
}

// Caller returns what the client's properties say of its identity. The session must have connected.
func (s *Session) Caller(ctx context.Context) changecheck.Caller {
	c := s.Config
	switch {
	case c.User != "":
		return changecheck.Caller{Principal: "User:" + c.User, HasPassword: func(password string) bool {
			header, err := c.Authorization(ctx)
			return err == nil && header == clientconfig.Basic(c.User, password)
		}}
	case c.Mechanism == nil && (c.TLS == nil || c.TLS.GetClientCertificate == nil):
		return changecheck.Caller{Principal: access.Anonymous}
	}
	return changecheck.Caller{}
}

// Checker returns a checker for the session's changes.
func (s *Session) Checker(ctx context.Context, k admin.Client) *changecheck.Checker {
	return &changecheck.Checker{Admin: k, Caller: s.Caller(ctx)}
}

// PrintWarned is [Session.Print] for a result with the warnings of its check. They go to standard error, or with --json
// into the field "warnings".
func (s *Session) PrintWarned(result map[string]any, warnings []string, text func() error) error {
	s.Warn(result, warnings)
	return s.Print(result, text)
}

// Warn prints warnings, and adds them to a result that is yet to be printed.
func (s *Session) Warn(result map[string]any, warnings []string) {
	for _, warning := range warnings {
		s.Note("warning: %s", warning)
	}
	if len(warnings) > 0 {
		result["warnings"] = warnings
	}
}
