package main

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// rootEntries are the public CAs of an image, where Go looks for them: an issuer's JWKS is fetched over HTTPS. They are Mozilla's,
// from a pinned module rather than from the build machine, so that the image is reproducible.
func rootEntries() []entry {
	text := []byte("# Root certificates from Mozilla's NSS (https://wiki.mozilla.org/CA), under the Mozilla Public License 2.0.\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM cannot express a limit on the trust in a CA
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return []entry{
		{name: "etc/", mode: 0o755}, {name: "etc/ssl/", mode: 0o755}, {name: "etc/ssl/certs/", mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: text},
	}
}
