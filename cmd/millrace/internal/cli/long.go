package cli

import (
	"context"

	"github.com/spf13/cobra"

	"millrace/internal/client/admin"
)

// DoLong is Do for an operation whose duration depends on the amount of data. Only an explicit --timeout limits it.
func (s *Session) DoLong(c *cobra.Command, fn func(context.Context, admin.Client) error) error {
	return s.Do(c.Context(), func(limited context.Context, k admin.Client) error {
		if c.Flags().Changed("timeout") {
			return fn(limited, k)
		}
		return fn(c.Context(), k)
	})
}
