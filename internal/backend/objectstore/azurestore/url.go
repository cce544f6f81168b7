package azurestore

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxAzurePrefix leaves half of the 1,024 characters of a blob's name to Millrace.
const maxAzurePrefix = 512

// azureChoices has the parameters of an az:// URL, with their values if those are fixed.
var azureChoices = map[string][]string{
	"account":          nil,
	"api-version":      nil,
	"endpoint":         nil,
	"key-file":         nil,
	"sas-file":         nil,
	"encryption-scope": nil,
	"access-tier":      {"Hot", "Cool", "Cold"},
	"read-back":        {"always", "auto"},
}

var (
	azureAccountSyntax   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	azureContainerSyntax = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
	azureScopeSyntax     = regexp.MustCompile(`^[A-Za-z0-9-]{3,63}$`)
	azureVersionSyntax   = regexp.MustCompile(`^\d{4}-\d\d-\d\d$`)
	// azureEndpointSyntax has no room for a user or a query, and so for a secret.
	azureEndpointSyntax = regexp.MustCompile(`^https?://([\w.-]+|\[[0-9a-fA-F:]+\])(:\d+)?(/[\w-]+)*/?$`)
)

// azureParameters validates an az:// URL, and returns its query.
func azureParameters(u *url.URL) (url.Values, error) {
	query, err := url.ParseQuery(u.RawQuery)
	switch {
	case query.Has("sig"):
		return nil, errors.New("a SAS does not belong in the URL: set AZURE_STORAGE_SAS_TOKEN, or sas-file=")
	case err != nil || u.User != nil:
		return nil, errors.New("want az://CONTAINER/PREFIX?account=ACCOUNT, without credentials")
	case !azureContainerSyntax.MatchString(u.Host) || strings.Contains(u.Host, "--"):
		return nil, errors.New("want az://CONTAINER/PREFIX?account=ACCOUNT, where CONTAINER has 3 to 63 lowercase letters, digits or single dashes")
	case !azureAccountSyntax.MatchString(query.Get("account")):
		return nil, errors.New("want az://CONTAINER/PREFIX?account=ACCOUNT, where ACCOUNT has 3 to 24 lowercase letters or digits")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if err := checkAzureParameter(name, query[name]); err != nil {
			return nil, err
		}
	}
	return query, checkAzurePrefix(strings.Trim(u.Path, "/"))
}

// checkAzurePrefix refuses what Azure would reject, or store under another name than a listing asks for.
func checkAzurePrefix(prefix string) error {
	switch {
	case len(prefix) > maxAzurePrefix || !utf8.ValidString(prefix) || strings.ContainsFunc(prefix, unicode.IsControl):
		return fmt.Errorf("the prefix must be at most %d bytes of UTF-8, without control characters", maxAzurePrefix)
	case strings.Contains(prefix, `\`) || strings.Contains(prefix, "//") || strings.Contains(prefix+"/", "./"):
		return errors.New("the prefix must have no backslash, and no segment that is empty or ends with a dot")
	}
	return nil
}

func checkAzureParameter(name string, values []string) error {
	choices, known := azureChoices[name]
	switch value := values[0]; {
	case !known: // a key that is pasted without a name would be the name
		return fmt.Errorf("unknown parameter %.20q: there are %s", name, strings.Join(slices.Sorted(maps.Keys(azureChoices)), ", "))
	case len(values) > 1 || value == "":
		return fmt.Errorf("the parameter %q needs exactly one value", name)
	case choices != nil && !slices.Contains(choices, value):
		return fmt.Errorf("%s must be %s", name, strings.Join(choices, " or "))
	case name == "api-version" && !azureVersionSyntax.MatchString(value):
		return errors.New("api-version must be a date, such as 2021-12-02")
	case name == "encryption-scope" && !azureScopeSyntax.MatchString(value):
		return errors.New("encryption-scope must have 3 to 63 letters, digits or dashes")
	case name == "endpoint" && !azureEndpointSyntax.MatchString(value):
		return errors.New("endpoint must be https://HOST, or for an emulator http://HOST:PORT/ACCOUNT")
	case name == "endpoint" && strings.Contains(value, ".dfs.core."):
		return errors.New("endpoint must be that of the Blob service, also with a hierarchical namespace: write .blob. for .dfs. in it")
	}
	return nil
}
