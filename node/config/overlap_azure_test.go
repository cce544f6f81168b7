package config

import "testing"

func TestHostNamesOfOneAzureAccountOverlap(t *testing.T) {
	for endpoint, want := range map[string]bool{
		"https://shop.blob.core.windows.net":                  true,
		"https://shop.privatelink.blob.core.windows.net:443/": true,
		"https://shop.blob.core.usgovcloudapi.net":            false,
	} {
		if got := overlap("az://logs?account=shop", "az://logs/b?account=shop&endpoint="+endpoint); got != want {
			t.Errorf("%s: got %t, want %t", endpoint, got, want)
		}
	}
}
