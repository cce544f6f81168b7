package openidtest

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"net/url"
	"path"
	"slices"
)

// respondAs is respond for the imitation of a hosted provider.
func (p *Provider) respondAs(h *Hosted, w http.ResponseWriter, r *http.Request) (status int, body any) {
	if h.refusesOffline && hasScope(r.Form, "offline_access") {
		return http.StatusBadRequest, Claims{"error": "invalid_scope"}
	}
	switch r.URL.Path {
	case path.Join("/", h.issuer, ".well-known/openid-configuration"):
		document := replaced(p.discovery(), Claims{"issuer": p.URL + "/" + h.issuer, "jwks_uri": p.URL + "/" + h.keys})
		for _, field := range h.lacks {
			delete(document, field)
		}
		return http.StatusOK, document
	case "/" + h.keys:
		return http.StatusOK, p.publicKeys()
	case "/authorize":
		w.Header().Set("Location", r.Form.Get("redirect_uri")+"?"+url.Values{"code": {p.grant(r.Form)}, "state": r.Form["state"]}.Encode())
		return http.StatusFound, nil
	case "/device":
		r.Form.Set(unconfirmed, "")
		return http.StatusOK, Claims{"device_code": p.grant(r.Form), "user_code": "ABCD-EFGH",
			cmp.Or(h.page, "verification_uri"): p.URL + "/confirm", "interval": 1, "expires_in": 600}
	case "/token":
		return p.tokenAs(h, r)
	case "/logout":
		if slices.ContainsFunc(h.logout, func(name string) bool { return r.Form.Get(name) == "" }) {
			return http.StatusBadRequest, Claims{"error": "invalid_request"}
		}
		return http.StatusOK, nil
	}
	return p.respond(w, r)
}

// unconfirmed marks the grant of a device code until its first poll.
const unconfirmed = "unconfirmed"

func (p *Provider) tokenAs(h *Hosted, r *http.Request) (int, Claims) {
	client, secret := clientOf(r)
	if want, known := map[string]string{ConsoleID: "CONSOLE_SECRET", CLIID: h.cliSecret}[client]; !known || secret != want {
		return http.StatusUnauthorized, Claims{"error": "invalid_client"}
	}
	if request := p.grants[r.Form.Get("device_code")]; request.Has(unconfirmed) {
		request.Del(unconfirmed)
		return cmp.Or(h.pending, http.StatusBadRequest), Claims{"error": "authorization_pending"}
	}
	request, ok := p.redeem(r)
	if !ok {
		return http.StatusBadRequest, Claims{"error": "invalid_grant"}
	}
	id, access := h.tokens(request)
	id = replaced(id, Claims{"iss": p.URL + "/" + h.issuer, "aud": client, "nonce": request.Get("nonce")})
	id = replaced(id, p.behaviour.Claims)
	tokens := Claims{"token_type": "Bearer", "expires_in": 3600, "id_token": p.sign(p.key, p.claims(id)), "access_token": rand.Text()}
	if access != nil {
		access["iss"] = p.URL + "/" + cmp.Or(h.accessIssuer, h.issuer)
		tokens["access_token"] = p.sign(p.key, p.claims(access))
	}
	if h.refusesOffline || hasScope(request, "offline_access") {
		request.Del("redirect_uri")
		tokens["refresh_token"] = p.grant(request)
	}
	return http.StatusOK, tokens
}
