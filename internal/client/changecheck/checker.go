package changecheck

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// Caller is what a client knows of its own identity.
type Caller struct {
	// Principal is empty if the client cannot know it, as with a certificate or a token.
	Principal string
	// SuperUser is set by a caller that knows that ACLs do not apply to it.
	SuperUser bool
	// HasPassword reports whether the client authenticates with a password. It may be nil.
	HasPassword func(password string) bool
}

// Checker checks one set of changes. It keeps what it has read of the cluster.
type Checker struct {
	Admin  admin.Client
	Caller Caller
	// Unattended means that a pipeline needs the caller's credentials and its ledger topic again, so that neither a new
	// password nor another administrator makes up for their loss.
	Unattended bool
	// Snapshot is nil unless the front end has read the cluster itself.
	Snapshot *Snapshot

	info    *adminapi.AccessInfo
	hasInfo bool
	acls    []access.Entry
	hasACLs bool
	// aclError is why the ACLs cannot be listed.
	aclError error
	users    *knownUsers
}

// Snapshot is the state with which a front end has compared its input. It has all that the changes concern.
type Snapshot struct {
	ACLs    []access.Entry
	Quotas  []admin.Quota
	Configs Configs
}

// Check sets the findings of changes that are to be made together. It fails only if the cluster cannot be read.
func (c *Checker) Check(ctx context.Context, changes ...Change) error {
	if err := c.checkACLs(ctx, ofType[*ACL](changes)); err != nil {
		return err
	}
	if err := c.checkUsers(ctx, ofType[*User](changes)); err != nil {
		return err
	}
	if err := c.checkQuotas(ctx, ofType[*Quota](changes)); err != nil {
		return err
	}
	c.checkNamedUsers(ctx, changes)
	return c.checkConfigs(ctx, ofType[*Config](changes))
}

// Approve checks changes, and returns their warnings if they may be made. Missing consent is a *ConsentError.
func (c *Checker) Approve(ctx context.Context, given Consent, changes ...Change) (warnings []string, _ error) {
	if err := c.Check(ctx, changes...); err != nil {
		return nil, err
	}
	return verdict(changes, given)
}

// accessInfo returns what the brokers disclose. Its fields are nil where they do not.
func (c *Checker) accessInfo(ctx context.Context) (_ *adminapi.AccessInfo, err error) {
	if !c.hasInfo {
		c.info, err = c.Admin.AccessInfo(ctx, adminapi.AccessQuery{})
		c.hasInfo = err == nil
	}
	return c.info, err
}

// principal returns the caller's principal, or "" if it is unknown.
func (c *Checker) principal(ctx context.Context) (string, error) {
	if c.Caller.Principal != "" {
		return c.Caller.Principal, nil
	}
	info, err := c.accessInfo(ctx)
	if err != nil || info.Client == nil {
		return "", err
	}
	return info.Client.User(), nil
}

// currentACLs returns the cluster's ACLs. It sets aclError instead of failing if the brokers refuse to list them,
// because their response to the change itself says better what is missing.
func (c *Checker) currentACLs(ctx context.Context) ([]access.Entry, error) {
	if c.Snapshot != nil {
		return c.Snapshot.ACLs, nil
	}
	if !c.hasACLs {
		all, err := c.Admin.AllACLs(ctx)
		if err != nil && !isDenial(err) && !admin.AuthorizerDisabled(err) {
			return nil, err
		}
		c.acls, c.aclError, c.hasACLs = all, err, true
	}
	return c.acls, nil
}

func isDenial(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && admin.DeniedResource(code.Code) != ""
}
