package clientconfig

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"millrace/internal/system/ctxtime"
)

const (
	// loginTime limits a login for which the provider sets no limit.
	loginTime = 15 * time.Minute
	// pollStep is the default interval between polls, and what slow_down adds to it (RFC 8628, 3.5).
	pollStep = 5 * time.Second
	// maxBackoff is the interval beyond which failed polls do not slow down further.
	maxBackoff = 30 * time.Second
)

// deviceFlow implements RFC 8628.
func (l *Login) deviceFlow(ctx context.Context, client oauth2.Config, show func(page, code string)) (*oauth2.Token, error) {
	if client.Endpoint.DeviceAuthURL == "" {
		return nil, fmt.Errorf("%s does not offer the device flow: set %s to log in with a browser on this machine", l.Issuer, ssoRedirect)
	}
	// Keycloak demands PKCE in this flow too, if the client is set to use it. Other providers ignore the parameters.
	verifier := oauth2.GenerateVerifier()
	parameters := l.parameters(verifier)
	if client.ClientSecret != "" {
		parameters = append(parameters, oauth2.SetAuthURLParam("client_secret", client.ClientSecret))
	}
	device, err := client.DeviceAuth(ctx, parameters...)
	if err != nil {
		return nil, explainGrant(err)
	}
	show(first(device.VerificationURIComplete, device.VerificationURI), device.UserCode)
	// DeviceAccessToken of package oauth2 ends at the first outage, and forgets its interval. This type sends a single request
	// of any grant type.
	request := clientcredentials.Config{ClientID: client.ClientID, ClientSecret: client.ClientSecret, Scopes: client.Scopes,
		TokenURL: client.Endpoint.TokenURL, AuthStyle: client.Endpoint.AuthStyle, EndpointParams: url.Values{
			"grant_type": {"urn:ietf:params:oauth:grant-type:device_code"}, "device_code": {device.DeviceCode}, "code_verifier": {verifier},
		}}
	return pollDevice(ctx, device, request.Token)
}

// pollDevice requests the tokens until the provider grants or refuses them, or the code expires.
func pollDevice(ctx context.Context, device *oauth2.DeviceAuthResponse, request func(context.Context) (*oauth2.Token, error)) (*oauth2.Token, error) {
	expiry := device.Expiry
	if expiry.IsZero() {
		expiry = time.Now().Add(loginTime)
	}
	interval := time.Duration(device.Interval) * time.Second
	if interval < time.Second {
		interval = pollStep
	}
	var outage error
	for {
		if err := ctxtime.Sleep(ctx, min(interval, time.Until(expiry))); err != nil {
			return nil, err
		}
		if !time.Now().Before(expiry) {
			break
		}
		tokens, err := request(ctx)
		if err == nil {
			return tokens, nil
		}
		outage = nil
		response, responded := errors.AsType[*oauth2.RetrieveError](err)
		switch {
		case responded && response.ErrorCode == "authorization_pending":
		case responded && response.ErrorCode == "slow_down":
			interval += pollStep
		case responded && !temporary(response):
			return nil, explainGrant(err)
		default:
			outage = err
			interval = max(interval, min(2*interval, maxBackoff))
		}
	}
	if outage != nil {
		return nil, explainGrant(outage)
	}
	return nil, &LoginError{"the code expired before the login was confirmed", true}
}

func temporary(e *oauth2.RetrieveError) bool {
	status := e.Response.StatusCode
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}
