package admin

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
)

// storageAccess is what query engines need to reach the files of tables. It is empty for a directory.
type storageAccess struct {
	// duckDBSecret has the options of CREATE SECRET.
	duckDBSecret string
	// python and java are catalog properties, as NAME=VALUE.
	python, java []string
	// bundle is the artifact with the store's Java SDK.
	bundle string
}

func accessTo(s adminapi.TableStorage) storageAccess {
	switch scheme, _, _ := strings.Cut(s.URL, ":"); scheme {
	case "s3":
		return s3Access(s)
	case "gs":
		return gcsAccess(s)
	case "abfss":
		return azureAccess(s)
	}
	return storageAccess{}
}

func s3Access(s adminapi.TableStorage) storageAccess {
	a := storageAccess{duckDBSecret: "TYPE s3, KEY_ID 'ACCESS_KEY', SECRET 'SECRET_KEY'", bundle: "iceberg-aws-bundle"}
	if s.Endpoint != "" {
		a.python = []string{"s3.endpoint=" + s.Endpoint}
		a.java = []string{"s3.path-style-access=true"}
		s.Region = cmp.Or(s.Region, "us-east-1") // without a region, readers ask Amazon for it
	}
	if s.Region != "" {
		a.python = append(a.python, "client.region="+s.Region)
		a.duckDBSecret += ", REGION " + quoted(s.Region, "'")
	}
	a.java = slices.Concat(a.python, a.java)
	a.duckDBSecret += duckDBEndpoint(s.Endpoint)
	return a
}

func gcsAccess(s adminapi.TableStorage) storageAccess {
	a := storageAccess{duckDBSecret: "TYPE gcs, BEARER_TOKEN 'ACCESS_TOKEN'" + duckDBEndpoint(s.Endpoint), bundle: "iceberg-gcp-bundle"}
	if s.Endpoint != "" {
		a.python = []string{"gcs.service.host=" + s.Endpoint}
		a.java = a.python
	}
	return a
}

func duckDBEndpoint(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return ""
	}
	return fmt.Sprintf(", ENDPOINT %s, URL_STYLE 'path', USE_SSL %t", quoted(u.Host, "'"), u.Scheme == "https")
}

func azureAccess(s adminapi.TableStorage) storageAccess {
	_, rest, _ := strings.Cut(s.URL, "@")
	host, _, _ := strings.Cut(rest, "/")
	account, _, _ := strings.Cut(host, ".")
	a := storageAccess{python: []string{"adls.account-name=" + account}, bundle: "iceberg-azure-bundle"}
	if s.Endpoint == "" {
		a.duckDBSecret = "TYPE azure, PROVIDER credential_chain, ACCOUNT_NAME " + quoted(account, "'")
		return a
	}
	// Only a connection string can name any endpoint, and it needs a key.
	dataLake := strings.Replace(s.Endpoint, ".blob.", ".dfs.", 1)
	connection := fmt.Sprintf("AccountName=%s;AccountKey=ACCOUNT_KEY;BlobEndpoint=%s", account, s.Endpoint)
	a.duckDBSecret = "TYPE azure, CONNECTION_STRING " + quoted(connection+";DfsEndpoint="+dataLake, "'")
	a.python = append(a.python, "adls.connection-string="+connection)
	a.java = []string{"adls.connection-string." + host + "=" + dataLake,
		"adls.auth.shared-key.account.name=" + account, "adls.auth.shared-key.account.key=ACCOUNT_KEY"}
	return a
}
