package changecheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
	"millrace/node/config"
)

// Mechanisms are those for which the cluster can store a password.
var Mechanisms = []string{config.ScramSHA256, config.ScramSHA512}

// ConnectionsOutlast says what the deletion of a user does not end.
const ConnectionsOutlast = "a deleted user's open Kafka connections keep their access until they close, or " +
	"connections.max.reauth.ms ends them; to stop them at once, remove the user's ACLs or add a DENY"

// User creates a user, sets its password, or deletes it.
type User struct {
	Findings
	Name        string
	New, Delete bool
	Password    string
	Mechanisms  []string
}

func (u *User) String() string {
	switch {
	case u.Delete:
		return "deleting user " + human.Printable(u.Name)
	case u.New:
		return "adding user " + human.Printable(u.Name)
	}
	return "setting the password of user " + human.Printable(u.Name)
}

// CheckPassword returns why a text cannot be a password, or nil.
func CheckPassword(password string) error {
	if password == "" || strings.ContainsAny(password, "\r\n") {
		return errors.New("the password must be a single non-empty line")
	}
	return nil
}

// CheckMechanisms returns an error unless a password can be stored for the mechanisms.
func CheckMechanisms(mechanisms []string) error {
	isUnknown := func(m string) bool { return !slices.Contains(Mechanisms, m) }
	if len(mechanisms) == 0 || slices.ContainsFunc(mechanisms, isUnknown) {
		return fmt.Errorf("mechanisms must be %s, or both", strings.Join(Mechanisms, " or "))
	}
	return nil
}

func (c *Checker) checkUsers(ctx context.Context, changes []*User) error {
	if len(changes) == 0 {
		return nil
	}
	info, err := c.accessInfo(ctx)
	if err != nil {
		return err
	}
	for _, u := range changes {
		if !u.Delete {
			u.checkCredentials(info.Settings)
		} else if info.Settings != nil && len(info.Settings.Mechanisms) > 0 {
			u.warn("%s", ConnectionsOutlast)
		}
		if "User:"+u.Name == c.Caller.Principal && !u.New {
			if err := c.checkOwnUser(ctx, u, info.Settings); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u *User) checkCredentials(settings *adminapi.AccessSettings) {
	if why := userProblem(u.Name); why != "" && u.New {
		u.refuse(false, fmt.Sprintf("no ACL could name only the user %q: %s", u.Name, why), "choose another name")
	}
	if err := CheckPassword(u.Password); err != nil {
		u.refuse(false, fmt.Sprintf("user %s: %v", human.Printable(u.Name), err), "")
	}
	if err := CheckMechanisms(u.Mechanisms); err != nil {
		u.refuse(false, err.Error(), "")
	}
	// On a cluster without SASL, users are created in advance of securing it.
	if settings != nil && len(settings.Mechanisms) > 0 && len(UsableMechanisms(settings, u.Mechanisms)) == 0 {
		u.warn("no listener accepts the password of user %s: they enable only %s",
			human.Printable(u.Name), strings.Join(settings.Mechanisms, ", "))
	}
}

// UsableMechanisms returns the mechanisms by which a user with credentials for stored can connect.
func UsableMechanisms(settings *adminapi.AccessSettings, stored []string) []string {
	return slices.DeleteFunc(slices.Clone(settings.Mechanisms), func(m string) bool {
		return m != "PLAIN" && !slices.Contains(stored, m)
	})
}

func (c *Checker) checkOwnUser(ctx context.Context, u *User, settings *adminapi.AccessSettings) error {
	samePassword := c.Caller.HasPassword != nil && c.Caller.HasPassword(u.Password)
	switch {
	case u.Delete && c.Unattended:
		u.Lockout = "it would lock you out, since it is your own user"
	case u.Delete:
		others, err := c.hasOtherAdministrator(ctx, u.Name, settings)
		if !others {
			u.Lockout = "it would lock you out, since it is your own user and the only administrator known"
		}
		return err
	case samePassword:
	case c.Unattended:
		u.Lockout = "it would lock you out, since it is your own password"
	default:
		u.warn("this is your own password, so you need the new one from here on")
	}
	return nil
}

// hasOtherAdministrator reports whether another user with a password may ALTER the cluster, which managing users and
// ACLs needs. Administrators with a certificate or a token are not known.
func (c *Checker) hasOtherAdministrator(
	ctx context.Context, name string, settings *adminapi.AccessSettings,
) (bool, error) {
	users, err := c.Admin.Users(ctx)
	if err != nil {
		return false, err
	}
	entries, err := c.currentACLs(ctx)
	acls, noAuthorizer := access.Of(entries...), admin.AuthorizerDisabled(c.aclError)
	return slices.ContainsFunc(users, func(u admin.User) bool {
		who := &access.Who{Principals: []string{"User:" + u.User}, Host: access.Anywhere}
		d := access.Decide(settings.Rules(), acls, who, access.Alter, access.Cluster, access.ClusterName)
		return u.User != name && (noAuthorizer || d.Allowed)
	}), err
}
