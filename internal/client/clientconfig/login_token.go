package clientconfig

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"golang.org/x/oauth2"
)

// selectToken replaces the access token of a response by its ID token, if that is what brokers get.
func (l *Login) selectToken(t *oauth2.Token) error {
	if !l.sendsIDToken {
		return nil
	}
	id, _ := t.Extra("id_token").(string)
	times, ok := timesOf(id)
	if !ok {
		return &LoginError{"the identity provider sent no usable ID token, which " + ssoToken + "=id needs", true}
	}
	t.AccessToken = id
	t.ExpiresIn = int64(times.Expires - times.Issued)
	// Like expires_in, the lifetime does not depend on this machine's clock being right.
	t.Expiry = time.Now().Add(time.Duration(t.ExpiresIn) * time.Second)
	return nil
}

// tokenTimes are claims of a JWT, in Unix seconds.
type tokenTimes struct {
	Issued  float64 `json:"iat"`
	Expires float64 `json:"exp"`
}

// timesOf reads a JWT without verifying it, which brokers do.
func timesOf(token string) (times tokenTimes, ok bool) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return times, false
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &times) != nil {
		return times, false
	}
	return times, times.Issued > 0 && times.Expires > times.Issued
}

// TokenProblem says why Millrace cannot accept the stored token, if its form shows that. Otherwise it returns "".
func (l *Login) TokenProblem() string {
	t, err := l.store.load()
	if err != nil {
		return ""
	}
	if _, ok := timesOf(t.AccessToken); ok {
		return ""
	}
	return "the access token is not a JWT that brokers can verify: Auth0 needs " + ssoAudience + ", and Google " + ssoToken + "=id; see docs/sso-providers.md"
}
