package clientconfig

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/oauth2"

	"millrace/internal/auth/openid"
	"millrace/node/config"
)

// The settings of single sign-on that only clients have.
const (
	ssoAudience = config.SSOPrefix + "audience"
	ssoRedirect = config.SSOPrefix + "redirect.url"
	ssoToken    = config.SSOPrefix + "token"
)

// loginSettings are the client's settings that begin with config.SSOPrefix.
var loginSettings = []string{config.SSOIssuer, config.SSOClientID, config.SSOClientSecret, config.SSOScopes, config.SSOTrustStore, ssoAudience, ssoRedirect, ssoToken}

// loginOptions adapt a login to its provider.
type loginOptions struct {
	audience string
	// redirect is nil for the device flow.
	redirect *url.URL
	// sendsIDToken means that brokers get the ID token in place of the access token.
	sendsIDToken bool
}

// readLogin returns nil if the properties have no settings for single sign-on.
func readLogin(p map[string]string) (*Login, error) {
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if strings.HasPrefix(name, config.SSOPrefix) && !slices.Contains(loginSettings, name) {
			return nil, fmt.Errorf("unknown client setting %s; single sign-on has %s", name, strings.Join(loginSettings, ", "))
		}
	}
	settings, err := config.ReadOpenIDClient(p, defaultScopes)
	switch {
	case settings == nil:
		return nil, err
	case p["sasl.mechanism"] != "OAUTHBEARER" || !strings.HasPrefix(strings.ToUpper(p["security.protocol"]), "SASL"):
		return nil, fmt.Errorf("%s needs sasl.mechanism=OAUTHBEARER, and security.protocol=SASL_SSL or SASL_PLAINTEXT", config.SSOIssuer)
	case p[tokenEndpoint] != "":
		return nil, fmt.Errorf("%s and %s are two sources of tokens: remove one", config.SSOIssuer, tokenEndpoint)
	}
	client, err := openid.New(*settings)
	if err != nil {
		return nil, err
	}
	options, err := readLoginOptions(p, settings.Scopes)
	if err != nil {
		return nil, err
	}
	return &Login{Issuer: settings.Issuer, loginOptions: options, client: client, store: newTokenStore(settings, options)}, nil
}

func readLoginOptions(p map[string]string, scopes []string) (o loginOptions, err error) {
	o = loginOptions{audience: p[ssoAudience], sendsIDToken: p[ssoToken] == "id"}
	switch {
	case !slices.Contains([]string{"", "access", "id"}, p[ssoToken]):
		return o, fmt.Errorf("%s must be access or id", ssoToken)
	case o.sendsIDToken && !slices.Contains(scopes, "openid"):
		return o, fmt.Errorf("%s=id needs openid in %s", ssoToken, config.SSOScopes)
	case o.sendsIDToken && o.audience != "":
		return o, fmt.Errorf("%s has no effect with %s=id: the audience of an ID token is the client", ssoAudience, ssoToken)
	case p[ssoRedirect] != "":
		o.redirect, err = parseRedirect(p[ssoRedirect])
	}
	return o, err
}

func parseRedirect(text string) (*url.URL, error) {
	invalid := fmt.Errorf("%s must be an http:// URL on localhost or 127.0.0.1 with a port, such as http://localhost:8400/callback", ssoRedirect)
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" || strings.ContainsAny(text, "@?#") {
		return nil, invalid
	}
	if u.Hostname() != "localhost" && u.Hostname() != redirectHost {
		return nil, invalid
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 {
		return nil, invalid
	}
	return u, nil
}

// parameters returns those of the request that begins a login.
func (o loginOptions) parameters(verifier string) []oauth2.AuthCodeOption {
	parameters := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(verifier)}
	if o.audience != "" {
		parameters = append(parameters, oauth2.SetAuthURLParam("audience", o.audience))
	}
	return parameters
}
