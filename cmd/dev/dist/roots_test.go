package main

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestImagesHaveRootCertificates(t *testing.T) {
	const name = "etc/ssl/certs/ca-certificates.crt"
	files := imageFiles(nil, nil)
	i := slices.IndexFunc(files, func(e entry) bool { return e.name == name })
	if i < 0 {
		t.Fatalf("the image has no %s", name)
	}
	roots := 0
	for block, rest := pem.Decode(files[i].data); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			t.Error(err)
		}
		roots++
	}
	if roots < 50 {
		t.Errorf("%d root certificates, want at least 50", roots)
	}
	if text, err := os.ReadFile("../../../docs/deploy/Dockerfile"); err != nil || !strings.Contains(string(text), name) {
		t.Errorf("the Dockerfile does not copy %s (%v)", name, err)
	}
}
