package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"millrace/cmd/internal/azurite"
	"millrace/cmd/internal/icebergtools"
	"millrace/cmd/internal/install"
	"millrace/internal/backend/objectstore/gcsmock"
)

// withClouds runs the checks while Azurite and the mock of Google Cloud Storage are up.
func withClouds(ctx context.Context, dir string, checks *exec.Cmd) error {
	if *spark {
		home, err := icebergtools.InstallCloudSDKs(ctx)
		if err != nil {
			return err
		}
		checks.Env = append(checks.Env, "SPARK_DIST_CLASSPATH="+home+"/lib/*") // after Spark's own versions of common libraries
	}
	azure, err := azurite.Start(ctx, dir)
	if err != nil {
		return err
	}
	defer azure.Kill() //nolint:errcheck // the checks decide the result
	if err := testContract(ctx, dir, azure); err != nil {
		return err
	}
	google := gcsmock.Start("logs")
	defer google.Close()
	identity, err := google.Environment(gcsmock.Metadata, dir)
	if err != nil {
		return err
	}
	// The tables' locations name real hosts. A reader that ignores its endpoint gets no further than this proxy.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Println("refused a request to", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	checks.Env = slices.DeleteFunc(checks.Env, func(v string) bool {
		return strings.HasPrefix(v, "AZURE_") || strings.Contains(strings.ToLower(v), "_proxy=")
	})
	checks.Env = append(checks.Env, identity...)
	checks.Env = append(checks.Env, "AZURE_STORAGE_KEY="+azurite.Key, "NO_GCE_CHECK=true")
	for name, value := range map[string]string{"http_proxy": proxy.URL, "https_proxy": proxy.URL, "no_proxy": "127.0.0.1,localhost"} {
		checks.Env = append(checks.Env, name+"="+value, strings.ToUpper(name)+"="+value)
	}
	checks.Args = append(checks.Args, "--azure", azure.Endpoint, "--gcs", google.URL, "--gcs-token="+google.Token())
	return runChecks(dir, checks)
}

// testContract runs the drivers' contract test on Azurite, which unlike the test's own mock verifies signatures.
func testContract(ctx context.Context, dir string, azure *azurite.Server) error {
	for parameter, secret := range map[string]string{"key-file": azurite.Key, "sas-file": azure.SAS} {
		file := filepath.Join(dir, parameter)
		if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
			return err
		}
		query := url.Values{"account": {azurite.Account}, "endpoint": {azure.Endpoint}, "read-back": {"auto"}, parameter: {file}}
		bucket := "az://logs/" + parameter + "?" + query.Encode()
		const tests = "./internal/backend/objectstore/storetest"
		if err := install.Run(ctx, ".", "go", "test", tests, "-run", "^TestContract$", "-bucket", bucket); err != nil {
			return err
		}
		fmt.Println("passed  azure: contract test with", parameter)
	}
	return nil
}
