package main

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/node/access"
)

// checkLockout returns a failure when the command is about to delete the user that it is authenticated as, and no other user is
// known who could add users afterwards. Administrators that authenticate by certificate or token cannot be seen from here.
func (s userCommands) checkLockout(ctx context.Context, k groupClient, name string) error {
	if s.login.User != name || k.otherAdministrator(ctx, name) {
		return nil
	}
	return &failure{exit: exitRefused,
		message: "warning: " + printable(name) + " is the authenticated user and the only administrator known; deleting it would lock you out",
		hint:    "nothing was deleted; add another user and `millrace acl allow NAME all cluster` first, or repeat with --force"}
}

// otherAdministrator reports whether another user with a password may ALTER the cluster, which managing users and ACLs needs.
func (k groupClient) otherAdministrator(ctx context.Context, name string) bool {
	all, err := k.users(ctx)
	if err != nil {
		return false
	}
	entries, err := k.entriesOf(ctx, everyEntry())
	refused, ok := errors.AsType[*failure](err)
	noAuthorizer := ok && refused.kafka == kerr.SecurityDisabled.Message
	rules, _ := k.rulesOf(ctx)
	acls := access.Of(entries...)
	return slices.ContainsFunc(all, func(u listedUser) bool {
		who := access.Who{Principals: []string{"User:" + u.User}, Host: access.Anywhere}
		return u.User != name && (noAuthorizer || access.Decide(&rules, acls, &who, access.Alter, access.Cluster, access.ClusterName).Allowed)
	})
}
