package security

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// signOn maps the claims of an OpenID Connect provider to a user and groups.
type signOn struct {
	*config.SSO
	groups login.GroupClaims
	// stamp holds the settings on which sessions depend, so that changing one ends them.
	stamp string
}

// newSignOn returns nil if single sign-on is off.
func newSignOn(c *core.Config, httpListener *core.Listener) (*signOn, error) {
	settings, err := config.ReadSSO(c.Properties)
	if settings == nil {
		return nil, err
	}
	tokens, err := config.Listener{Name: claimsListener(settings.Issuer, httpListener, c.Listeners)}.TokenSettings(c.Properties)
	if err != nil {
		return nil, err
	}
	if settings.UserClaim == "" {
		settings.UserClaim = tokens.Subject
	}
	o := &signOn{SSO: settings, groups: groupClaims(tokens)}
	o.stamp = fmt.Sprintf("%q %q %q %q %q %t", o.Issuer, o.ClientID, o.UserClaim, o.groups.Names, o.groups.Delimiter, o.groups.Required)
	o.stamp += o.Required.String() + o.groups.Exempt.String() // without a rule, the sessions of older releases stay valid
	return o, nil
}

// RequireSignOn returns an error unless single sign-on is configured.
func (s *Service) RequireSignOn() error {
	if s.http.signOn == nil {
		return errors.New("single sign-on is not configured: set " + config.SSOIssuer)
	}
	return nil
}

// SignOn returns the login for the verified claims of an ID token. It calls userInfo if they lack the user's name or groups.
func (s *Service) SignOn(idToken map[string]any, userInfo func() (map[string]any, error)) (*Login, error) {
	if err := s.RequireSignOn(); err != nil {
		return nil, err
	}
	o := s.http.signOn
	subject, _ := idToken["sub"].(string)
	if err := login.RequireClaims(o.Required, subject, idToken); err != nil {
		return nil, err
	}
	// Reading first refuses an ID token which says that it leaves groups out.
	if _, err := (&login.GroupClaims{Names: o.groups.Names}).Read(idToken); err != nil {
		return nil, err
	}
	var more map[string]any
	if !o.hasUser(idToken) || !o.groups.Complete(idToken) {
		var err error
		if more, err = userInfo(); err != nil {
			return nil, err
		}
	}
	named := idToken
	if !o.hasUser(idToken) && more[o.UserClaim] != nil {
		named = more
	}
	user, _ := named[o.UserClaim].(string)
	if strings.TrimSpace(user) == "" {
		return nil, fmt.Errorf("the provider did not send the claim %s, which holds the user's name", o.UserClaim)
	}
	if err := s.admitProviderUser(user, o.UserClaim, named); err != nil {
		return nil, err
	}
	groups, err := o.groups.Read(idToken, more)
	if err != nil {
		return nil, fmt.Errorf("user %.100q: %w", user, err)
	}
	who := login.Identity{User: user, Groups: groups, GroupsUnknown: o.groups.Unknown(idToken, more)}
	return &Login{identity: who, source: login.SignedOn, stamp: o.stamp}, nil
}

func (o *signOn) hasUser(claims map[string]any) bool {
	if o.UserClaim == emailClaim && claims[emailVerifiedClaim] == nil {
		return false
	}
	return claims[o.UserClaim] != nil
}

const (
	emailClaim         = "email"
	emailVerifiedClaim = "email_verified"
)

// admitProviderUser refuses a name that the provider's user may have chosen in order to get the ACLs of another user.
func (s *Service) admitProviderUser(user, claim string, claims map[string]any) error {
	if err := checkEmail(user, claim, claims); err != nil {
		return err
	}
	if s.refusesProviderUser(user) {
		return fmt.Errorf("the name %.100q belongs to a user of this cluster; if that is the same person, add it to %s", user, config.SSOSharedUsers)
	}
	return nil
}

// admitBearer keeps a user whom the console refuses from getting the same name through `millrace login`. It applies to every
// issuer, because one provider can have several: Entra ID has one for each version of its tokens.
func (s *Service) admitBearer(o *config.OAuthTokens, user string, claims map[string]any) error {
	if s.reservedName(user) && !s.http.signOn.sharesName(o, user) {
		return fmt.Errorf("the name %.100q belongs to a user of this cluster; if this issuer may use it, add it to the listener's %s", user, config.TokenSharedUsers)
	}
	if o.Issuer != s.http.signOn.Issuer && claims[emailVerifiedClaim] == nil {
		return nil // issuers for services and Entra ID's v1.0 tokens omit the claim
	}
	return checkEmail(user, o.Subject, claims)
}

// checkEmail refuses a name that is an unverified e-mail address.
func checkEmail(user, claim string, claims map[string]any) error {
	verified := claims[emailVerifiedClaim] == true || claims[emailVerifiedClaim] == "true"
	if claim == emailClaim && !verified {
		return fmt.Errorf("the provider has not verified the e-mail address %.100q (%s)", user, emailVerifiedClaim)
	}
	return nil
}

// refusesProviderUser reports whether the provider's users may not have a name.
func (s *Service) refusesProviderUser(user string) bool {
	return s.reservedName(user) && !slices.Contains(s.http.signOn.SharedUsers, user)
}

// reservedName reports whether a name belongs to a user of the cluster.
func (s *Service) reservedName(user string) bool {
	b, principal := s.broker, userPrincipal(user)
	_, stored := b.Store.Catalog().User(user)
	static := slices.ContainsFunc(b.Config.Listeners, func(l core.Listener) bool { return l.SASL.Users[user] != "" })
	super := b.Rules != nil && slices.Contains(b.Rules.SuperUsers, principal)
	return stored || static || super || principal == access.Anonymous
}

// SignOnFailed counts, logs and audits a failed login through the provider.
func (s *Service) SignOnFailed(remote, reason string) {
	s.broker.HTTPAuthenticationFailed(remote, login.OAuth, "single sign-on: "+reason)
}
