package objectstore

import (
	"net/url"
	"strings"
)

// Location returns the root of a bucket as query engines address it: without parameters, escapes or a final slash.
// Open must have accepted the URL.
func Location(u *url.URL) string {
	root := u.Scheme + "://" + u.Host
	if u.Scheme == "az" { // abfss is the only scheme for Azure that DuckDB, pyiceberg and Spark all know
		root = "abfss://" + u.Host + "@" + dataLakeHost(u.Query())
	}
	return strings.TrimSuffix(root+"/"+strings.Trim(u.Path, "/"), "/")
}

// dataLakeHost returns the account's host name in its cloud. Engines take the account from it, so emulators and proxies
// get the public cloud's name.
func dataLakeHost(query url.Values) string {
	account := query.Get("account")
	e, err := url.Parse(query.Get("endpoint"))
	if err == nil && strings.HasPrefix(e.Host, account+".") && strings.Contains(e.Host, ".blob.") {
		return strings.Replace(e.Hostname(), ".blob.", ".dfs.", 1)
	}
	return account + ".dfs.core.windows.net"
}
