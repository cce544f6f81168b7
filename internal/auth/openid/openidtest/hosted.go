package openidtest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// The clients of a Hosted provider, named as in docs/sso-providers.md.
const (
	ConsoleID = "CONSOLE_ID"
	CLIID     = "CLI_ID"
)

// Hosted imitates what a hosted provider documents about its endpoints and tokens. Its addresses have no scheme: they are paths
// below the test provider's URL.
type Hosted struct {
	issuer, keys string
	// accessIssuer is that of access tokens, if it differs.
	accessIssuer string
	// lacks are fields that its discovery document omits.
	lacks []string
	// cliSecret is empty for a public client.
	cliSecret string
	// refusesOffline means that offline_access is an invalid scope, and refresh tokens do not need it.
	refusesOffline bool
	// pending is the status of authorization_pending, and page the field of the device flow's page, if they are not RFC 8628's.
	pending int
	page    string
	// logout are the parameters that its logout requires.
	logout []string
	// tokens returns the claims for the request that began a login. An access token without claims is opaque.
	tokens func(request url.Values) (id, access Claims)
}

var groups = []string{"eng"}

// Cognito imitates a user pool of Amazon Cognito.
var Cognito = &Hosted{
	issuer: "cognito-idp.REGION.amazonaws.com/POOL_ID", keys: "cognito-idp.REGION.amazonaws.com/POOL_ID/.well-known/jwks.json",
	lacks: []string{"device_authorization_endpoint"}, refusesOffline: true, logout: []string{"client_id", "logout_uri"},
	tokens: func(request url.Values) (id, access Claims) {
		return Claims{"sub": "7d8ca528", "token_use": "id", "cognito:username": "ada", "cognito:groups": groups},
			Claims{"sub": "7d8ca528", "token_use": "access", "username": "ada", "cognito:groups": groups, "client_id": request.Get("client_id")}
	},
}

// Auth0 imitates a tenant without a default audience.
var Auth0 = &Hosted{
	issuer: "TENANT.auth0.com/", keys: "TENANT.auth0.com/.well-known/jwks.json", pending: http.StatusForbidden,
	logout: []string{"client_id", "post_logout_redirect_uri"},
	tokens: func(request url.Values) (id, access Claims) {
		const roles = "https://example.com/roles"
		if request.Has("audience") {
			access = Claims{"sub": "auth0|5f7c", roles: groups, "azp": request.Get("client_id"),
				"aud": []string{request.Get("audience"), "https://TENANT.auth0.com/userinfo"}}
		}
		return Claims{"sub": "auth0|5f7c", roles: groups}, access
	},
}

// Google imitates Google with a Workspace account.
var Google = &Hosted{
	issuer: "accounts.google.com", keys: "www.googleapis.com/oauth2/v3/certs", lacks: []string{"end_session_endpoint"},
	cliSecret: "CLI_SECRET", refusesOffline: true, pending: http.StatusPreconditionRequired, page: "verification_url",
	tokens: func(request url.Values) (id, access Claims) {
		return Claims{"sub": "1076915", "azp": request.Get("client_id"), "email": "ada@example.com", "email_verified": true, "hd": "example.com"}, nil
	},
}

// Okta imitates a custom authorization server.
var Okta = &Hosted{
	issuer: "ORG.okta.com/oauth2/SERVER_ID", keys: "ORG.okta.com/oauth2/SERVER_ID/v1/keys", logout: []string{"id_token_hint", "post_logout_redirect_uri"},
	tokens: func(request url.Values) (id, access Claims) {
		return Claims{"sub": "00uixa", "preferred_username": "ada@example.com", "groups": groups},
			Claims{"sub": "ada@example.com", "uid": "00uixa", "cid": request.Get("client_id"), "aud": Audience, "groups": groups}
	},
}

// EntraV1 and EntraV2 imitate the v2.0 endpoints of Entra ID, for an API that gets access tokens of either version.
var (
	EntraV1 = entra("sts.windows.net/TENANT_ID/", "discovery/keys", "api://API_ID", "appid")
	EntraV2 = entra("", "discovery/v2.0/keys", "API_ID", "azp")
)

func entra(accessIssuer, keys, audience, clientClaim string) *Hosted {
	const tenant = "login.microsoftonline.com/TENANT_ID/"
	return &Hosted{
		issuer: tenant + "v2.0", accessIssuer: accessIssuer, keys: tenant + keys,
		lacks: []string{"revocation_endpoint"}, logout: []string{"post_logout_redirect_uri"},
		tokens: func(request url.Values) (id, access Claims) {
			client := request.Get("client_id")
			if hasScope(request, "api://API_ID/access") { // other tokens are for Microsoft Graph, which alone can verify them
				access = Claims{"sub": "pairwise-API_ID", "oid": "690222be", "aud": audience, clientClaim: client, "groups": groups}
				access["scp"] = "access"
			}
			return Claims{"sub": "pairwise-" + client, "oid": "690222be", "groups": groups}, access
		},
	}
}

func hasScope(request url.Values, scope string) bool {
	return slices.Contains(strings.Fields(request.Get("scope")), scope)
}
