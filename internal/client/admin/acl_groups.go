package admin

import (
	"context"
	"fmt"
	"strings"

	"millrace/internal/base/human"
	"millrace/node/access"
	"millrace/node/config"
)

// GroupWarning returns why one of the principals may not match the users of the group that it seems to name, or "".
func (k Client) GroupWarning(ctx context.Context, principals ...string) string {
	namesGroup := false
	for _, principal := range principals {
		user, isUser := strings.CutPrefix(principal, "User:")
		switch {
		case isUser && strings.HasPrefix(strings.ToLower(user), "group:"):
			return fmt.Sprintf("%s is a user; a group is written %s", human.Printable(principal), human.Printable(access.GroupPrefix+user[len("group:"):]))
		case principal == access.GroupPrefix+access.Anything:
			return "Group:* is no wildcard, and matches only a group with that name; for all users, write '*'"
		case strings.HasPrefix(principal, access.GroupPrefix):
			namesGroup = true
		}
	}
	if namesGroup && !k.readsGroups(ctx) {
		return fmt.Sprintf("the brokers report no %s: unless a listener has its own, no user has groups, and the ACLs of groups match nobody",
			config.GroupsClaim)
	}
	return ""
}

// readsGroups reports whether a broker is known to have a groups claim for all listeners.
func (k Client) readsGroups(ctx context.Context) bool {
	return k.anyBrokerConfigs(ctx, config.GroupsClaim)[config.GroupsClaim] != ""
}
