package config

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/claimrule"
)

// The settings of single sign-on. Client configs have those that ReadOpenIDClient reads too.
const (
	SSOPrefix       = "millrace.sso."
	SSOIssuer       = SSOPrefix + "issuer.url"
	SSOClientID     = SSOPrefix + "client.id"
	SSOScopes       = SSOPrefix + "scopes"
	SSOTrustStore   = SSOPrefix + "truststore.location"
	SSOSharedUsers  = SSOPrefix + "shared.users"
	SSOClientSecret = SSOPrefix + "client.secret"
	ssoRequired     = SSOPrefix + "required.claims"
	ssoSession      = SSOPrefix + "session.ms"
	ssoUserClaim    = SSOPrefix + "user.claim.name"
)

var ssoKeys = []Key{
	{Name: SSOClientID, Kind: String, Removes: Never, Null: true, Fixed: true, Doc: "Client ID of the console at the OpenID Connect provider."},
	{Name: SSOClientSecret, Kind: Password, Removes: Never, Null: true, Fixed: true, Doc: "Client secret of the console. If unset, the console is a public client."},
	{Name: SSOIssuer, Kind: String, Removes: Never, Null: true, Fixed: true,
		Doc: "Issuer URL of an OpenID Connect provider. Setting it enables single sign-on for the console, which needs an authorizer."},
	{Name: ssoRequired, Kind: String, Removes: Never, Null: true, Fixed: true,
		Doc: "Claims that the ID token of a console login must have, such as `hd=example.com`. " +
			"For bearer tokens, see sasl.oauthbearer.required.claims."},
	{Name: SSOScopes, Kind: List, Removes: Never, Default: "openid,profile,email", Fixed: true, Doc: "Scopes that the console requests. They must include openid."},
	{Name: ssoSession, Kind: Long, Removes: Never, Default: "3600000", Fixed: true, check: between(60_000, 86_400_000),
		Doc: "Lifetime of a console session from single sign-on, and so the longest time that it outlives a change at the provider."},
	{Name: SSOSharedUsers, Kind: List, Removes: Never, Default: "", Fixed: true,
		Doc: "Names of password users and super users that the provider's users may have too. Other such names are refused, in the console and in bearer tokens. For other issuers, see sasl.oauthbearer.shared.users."},
	{Name: SSOTrustStore, Kind: String, Removes: Never, Null: true, Fixed: true, Doc: "PEM file with the CAs of the provider's certificate. If unset, the system's CAs are trusted."},
	{Name: ssoUserClaim, Kind: String, Removes: Never, Null: true, Fixed: true,
		Doc: "Claim of the ID token that holds the user's name. With email, the provider must have verified the address. Default: sasl.oauthbearer.sub.claim.name."},
}

// OpenIDClient identifies a client of an OpenID Connect provider.
type OpenIDClient struct {
	// ClientSecret is empty for a public client, and TrustStore for the system's CAs.
	Issuer, ClientID, ClientSecret, TrustStore string
	Scopes                                     []string
}

// ReadOpenIDClient reads the settings that brokers and clients share. It returns nil if no setting begins with SSOPrefix.
func ReadOpenIDClient(properties map[string]string, defaultScopes string) (*OpenIDClient, error) {
	get := func(name string) string { return strings.TrimSpace(properties[name]) }
	c := &OpenIDClient{Issuer: get(SSOIssuer), ClientID: get(SSOClientID), ClientSecret: get(SSOClientSecret), TrustStore: get(SSOTrustStore),
		Scopes: strings.Fields(strings.ReplaceAll(cmp.Or(get(SSOScopes), defaultScopes), ",", " "))}
	for _, name := range sortedNames(properties) {
		if c.Issuer == "" && strings.HasPrefix(name, SSOPrefix) && get(name) != "" {
			return nil, fmt.Errorf("%s needs %s", name, SSOIssuer)
		}
	}
	switch {
	case c.Issuer == "":
		return nil, nil
	case c.ClientID == "":
		return nil, fmt.Errorf("%s needs %s", SSOIssuer, SSOClientID)
	}
	return c, nil
}

// SSO holds a broker's settings for single sign-on.
type SSO struct {
	OpenIDClient
	// UserClaim is empty if the claim of bearer tokens applies.
	UserClaim   string
	SharedUsers []string
	Session     time.Duration
	// Required is what the claims of an ID token must meet.
	Required claimrule.Rule
}

// ReadSSO returns nil if single sign-on is off.
func ReadSSO(properties map[string]string) (*SSO, error) {
	client, err := ReadOpenIDClient(properties, BrokerKey(SSOScopes).Default)
	if client == nil {
		return nil, err
	}
	if !slices.Contains(client.Scopes, "openid") {
		return nil, fmt.Errorf("%s must include openid", SSOScopes)
	}
	if strings.TrimSpace(properties["authorizer.class.name"]) == "" {
		return nil, fmt.Errorf("%s needs authorizer.class.name: without ACLs, every user of the provider could do everything", SSOIssuer)
	}
	key := BrokerKey(ssoSession)
	session, err := key.Canonical(cmp.Or(strings.TrimSpace(properties[ssoSession]), key.Default))
	if err != nil {
		return nil, err
	}
	required, err := claimrule.Parse(properties[ssoRequired])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ssoRequired, err)
	}
	ms, _ := strconv.ParseInt(session, 10, 64) // Canonical has checked it
	return &SSO{OpenIDClient: *client, UserClaim: strings.TrimSpace(properties[ssoUserClaim]), SharedUsers: split(properties[SSOSharedUsers]),
		Session: time.Duration(ms) * time.Millisecond, Required: required}, nil
}

// ssoReads reports whether single sign-on uses a setting of bearer tokens, which it does without a SASL listener too.
func ssoReads(properties map[string]string, name string) bool {
	claims := name == "sasl.oauthbearer.sub.claim.name" || strings.HasPrefix(name, "sasl.oauthbearer.groups.claim.")
	return claims && BrokerKey(name) != nil && strings.TrimSpace(properties[SSOIssuer]) != ""
}
