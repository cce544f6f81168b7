package gcsstore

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

// gcsChoices has the parameters of a gs:// URL, with their values if those are fixed. Google's ARCHIVE is readable at once.
var gcsChoices = map[string][]string{
	"endpoint":      nil,
	"kms-key":       nil,
	"storage-class": {"STANDARD", "NEARLINE", "COLDLINE", "ARCHIVE"},
	"read-back":     {"always", "auto"},
}

var (
	gcsBucketSyntax = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`)
	gcsKeySyntax    = regexp.MustCompile(`^projects/[\w.:-]+/locations/[\w-]+/keyRings/[\w-]+/cryptoKeys/[\w-]+$`)
)

var errGoogleCredentialsInURL = errors.New("credentials do not belong in the URL: use workload identity, or set GOOGLE_APPLICATION_CREDENTIALS")

// gcsParameters validates a gs:// URL, and returns its query.
func gcsParameters(u *url.URL) (url.Values, error) {
	query, err := url.ParseQuery(u.RawQuery)
	switch {
	case u.User != nil:
		return nil, errGoogleCredentialsInURL
	case err != nil || !gcsBucketSyntax.MatchString(u.Host):
		return nil, errors.New("want gs://BUCKET/PREFIX, where BUCKET has at least three lowercase letters, digits, dots, dashes or underscores")
	case !utf8.ValidString(u.Path) || strings.ContainsFunc(u.Path, unicode.IsControl):
		return nil, errors.New("the prefix must be UTF-8 without control characters")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if err := checkGCSParameter(name, query[name]); err != nil {
			return nil, err
		}
	}
	return query, nil
}

func checkGCSParameter(name string, values []string) error {
	choices, known := gcsChoices[name]
	switch {
	case !known:
		return fmt.Errorf("unknown parameter %q: there are %s", name, strings.Join(slices.Sorted(maps.Keys(gcsChoices)), ", "))
	case len(values) > 1:
		return fmt.Errorf("the parameter %q has several values", name)
	case choices != nil && !slices.Contains(choices, values[0]):
		return fmt.Errorf("%s must be %s", name, strings.Join(choices, " or "))
	case name == "kms-key" && !gcsKeySyntax.MatchString(values[0]):
		return errors.New("kms-key must be projects/PROJECT/locations/LOCATION/keyRings/RING/cryptoKeys/KEY")
	case name == "endpoint":
		return checkGCSEndpoint(values[0])
	}
	return nil
}

func checkGCSEndpoint(value string) error {
	invalid := errors.New("endpoint must be https://HOST:PORT or http://HOST:PORT")
	e, err := url.Parse(value)
	switch {
	case err != nil || e.Host == "":
		return invalid
	case e.User != nil:
		return errGoogleCredentialsInURL
	case !slices.Contains([]string{"https://" + e.Host, "http://" + e.Host}, strings.TrimSuffix(value, "/")):
		return invalid
	}
	return nil
}
