package config

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/base/claimrule"
)

// OAuthTokens are the sasl.oauthbearer settings of a listener.
type OAuthTokens struct {
	// Keys is the URL of the issuer's JWKS: file:// or https://.
	Keys string
	// Refresh is the time between two fetches of the JWKS.
	Refresh         time.Duration
	Issuer, Subject string
	Audiences       []string
	Skew            time.Duration
	// AudienceClaim is aud, azp or client_id.
	AudienceClaim string
	// Required is what the claims of every token must meet.
	Required claimrule.Rule
	// SharedUsers are the reserved names that this listener's tokens may have.
	SharedUsers []string
	// GroupClaims are the claims that hold a user's groups. GroupDelimiter splits one that is a single string, and GroupsRequired
	// rejects a token without any of them.
	GroupClaims    []string
	GroupDelimiter string
	GroupsRequired bool
	// GroupsExempt selects the tokens in which a missing groups claim means no groups.
	GroupsExempt claimrule.Rule
	// Backoff is the wait after a failed fetch, which doubles up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// Client configures TLS for fetching an https:// URL, from the ssl options in sasl.jaas.config.
	Client TLS
}

// GroupsClaim is the config that gives users groups.
const GroupsClaim = "sasl.oauthbearer.groups.claim.name"

// GroupsExempt is the config that admits tokens without the groups claim where a group is denied.
const GroupsExempt = "sasl.oauthbearer.groups.claim.exempt"

// TokenSharedUsers is the config that lets bearer tokens have names which single sign-on reserves.
const TokenSharedUsers = "sasl.oauthbearer.shared.users"

const audienceClaim = "sasl.oauthbearer.audience.claim.name"

const tokenRequiredClaims = "sasl.oauthbearer.required.claims"

// ReadsGroups reports whether a broker has a groups claim, for all listeners or for one.
func ReadsGroups(properties map[string]string) bool {
	return slices.ContainsFunc(sortedNames(properties), func(name string) bool {
		return strings.HasSuffix(name, GroupsClaim) && trim(properties[name]) != ""
	})
}

// TokenSettings reads the sasl.oauthbearer settings, whether or not the listener enables OAUTHBEARER.
func (l Listener) TokenSettings(properties map[string]string) (*OAuthTokens, error) {
	get := func(name string) string {
		name = "sasl.oauthbearer." + name
		return cmp.Or(l.mechanismSetting(properties, OAuth, name), BrokerKey(name).Default)
	}
	number := func(name string, unit time.Duration) time.Duration {
		n, _ := strconv.ParseInt(get(name), 10, 64)
		return time.Duration(min(max(n, 0), int64(longestSession/unit))) * unit
	}
	t := &OAuthTokens{
		Keys: get("jwks.endpoint.url"), Refresh: number("jwks.endpoint.refresh.ms", time.Millisecond), Issuer: get("expected.issuer"),
		Subject: get("sub.claim.name"), Audiences: split(get("expected.audience")), Skew: number("clock.skew.seconds", time.Second),
		Backoff: number("jwks.endpoint.retry.backoff.ms", time.Millisecond), MaxBackoff: number("jwks.endpoint.retry.backoff.max.ms", time.Millisecond),
		GroupClaims: split(get("groups.claim.name")), GroupDelimiter: get("groups.claim.delimiter"),
		GroupsRequired: strings.EqualFold(get("groups.claim.required"), "true"),
		AudienceClaim:  get("audience.claim.name"), SharedUsers: split(get("shared.users")),
	}
	if t.GroupDelimiter == "space" { // values are trimmed
		t.GroupDelimiter = " "
	}
	if len(t.GroupClaims) == 0 && (t.GroupsRequired || t.GroupDelimiter != "") {
		return nil, fmt.Errorf("sasl.oauthbearer.groups.claim.required and sasl.oauthbearer.groups.claim.delimiter need sasl.oauthbearer.groups.claim.name")
	}
	var err error
	if t.Required, err = claimrule.Parse(get("required.claims")); err != nil {
		return nil, fmt.Errorf("%s: %w", tokenRequiredClaims, err)
	}
	if t.GroupsExempt, err = claimrule.Parse(get("groups.claim.exempt")); err != nil {
		return nil, fmt.Errorf("%s: %w", GroupsExempt, err)
	}
	return t, nil
}

// tokens reads the settings for OAUTHBEARER. Kafka only warns without issuer and audience, and then accepts tokens that were meant
// for another service.
func (l Listener) tokens(properties map[string]string) (*OAuthTokens, error) {
	t, err := l.TokenSettings(properties)
	if err != nil {
		return nil, err
	}
	at, err := url.Parse(t.Keys)
	switch {
	case t.Keys == "":
		return nil, fmt.Errorf("OAUTHBEARER requires sasl.oauthbearer.jwks.endpoint.url, the URL of the issuer's keys")
	case err != nil || (at.Scheme != "file" && (at.Scheme != "https" || at.Host == "")):
		return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url must begin with https:// or file://; an attacker who modifies the keys in transit could authenticate as any user")
	case t.Issuer == "":
		return nil, fmt.Errorf("OAUTHBEARER requires sasl.oauthbearer.expected.issuer; otherwise tokens from other issuers would be accepted")
	case len(t.Audiences) == 0:
		return nil, fmt.Errorf("OAUTHBEARER requires sasl.oauthbearer.expected.audience; otherwise tokens for other services would be accepted")
	case len(t.SharedUsers) > 0 && trim(properties[SSOIssuer]) == "":
		return nil, fmt.Errorf("%s needs %s: without single sign-on, no name is reserved", TokenSharedUsers, SSOIssuer)
	}
	if _, err := BrokerKey(audienceClaim).Canonical(t.AudienceClaim); err != nil {
		return nil, err
	}
	if err := l.checkInherited(properties, t); err != nil {
		return nil, err
	}
	return t, t.readOptions(nil)
}

// checkInherited keeps a setting that was chosen for one issuer from applying to another.
func (l Listener) checkInherited(properties map[string]string, t *OAuthTokens) error {
	general := Listener{}.mechanismSetting(properties, OAuth, "sasl.oauthbearer.expected.issuer")
	const refusal = "%s is set for all listeners, but this one has its own issuer: set it with the prefix listener.name.NAME. where it is needed"
	switch {
	case t.Issuer == general:
		return nil
	case t.AudienceClaim != "aud" && l.inherits(properties, audienceClaim):
		return fmt.Errorf(refusal, audienceClaim)
	case len(t.SharedUsers) > 0 && l.inherits(properties, TokenSharedUsers):
		return fmt.Errorf(refusal, TokenSharedUsers)
	case t.Required.String() != "" && l.inherits(properties, tokenRequiredClaims):
		return fmt.Errorf(refusal, tokenRequiredClaims)
	case t.GroupsExempt.String() != "" && l.inherits(properties, GroupsExempt):
		return fmt.Errorf(refusal, GroupsExempt)
	}
	return nil
}

// inherits reports whether the value of an OAUTHBEARER setting comes from a name without the listener's prefix.
func (l Listener) inherits(properties map[string]string, name string) bool {
	return !strings.HasPrefix(l.mechanismKey(properties, OAuth, name), l.prefix())
}

// jaasClientTLS reads the ssl options of an OAuthBearerLoginModule, which are for the connection to the OAuth server.
func jaasClientTLS(options map[string]string) (TLS, error) {
	for _, name := range sortedNames(options) {
		var err error
		switch {
		case !strings.HasPrefix(name, "ssl."), slices.Contains(storeSettings, name), name == "ssl.cipher.suites":
		case name == "ssl.endpoint.identification.algorithm": // the host name is always verified, in Kafka too
		case name == "ssl.enabled.protocols":
			_, err = BrokerKey(name).Canonical(options[name])
		case javaDefaults[name] != nil:
			err = checkJavaDefault(name, name, options[name])
		default:
			err = fmt.Errorf("option %s is not supported", name)
		}
		if err != nil {
			return TLS{}, err
		}
	}
	return Listener{}.stores(options)
}

// readOptions takes over the options of the listener's OAuthBearerLoginModule.
func (t *OAuthTokens) readOptions(options map[string]string) (err error) {
	for _, name := range sortedNames(options) {
		if strings.HasPrefix(name, "unsecuredValidator") {
			return fmt.Errorf("option %s is not supported: it applies to unsigned tokens, which are never accepted", name)
		}
	}
	t.Client, err = jaasClientTLS(options)
	return err
}
