package s3store

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// s3Choices has the parameters of an s3:// URL, with their values if those are fixed.
var s3Choices = map[string][]string{
	"region":         nil,
	"profile":        nil,
	"endpoint":       nil,
	"path-style":     {"true", "false"},
	"sse":            {"AES256", "aws:kms", "aws:kms:dsse"},
	"sse-kms-key-id": nil,
	"storage-class":  nil,
	"checksum":       {"md5", "crc32c"},
	"read-back":      {"always", "auto"},
}

var (
	storageClassSyntax = regexp.MustCompile(`^[A-Z][A-Z0-9_-]*$`)
	keyIDSyntax        = regexp.MustCompile(`^[!-~]+$`)
)

// s3Parameters validates the query of an s3:// URL.
func s3Parameters(u *url.URL) (url.Values, error) {
	if u.User != nil {
		return nil, errCredentialsInURL
	}
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil || u.Host == "" || u.Port() != "" {
		return nil, errors.New("want s3://BUCKET/PREFIX, and for another server than Amazon's ?endpoint=https://HOST:PORT")
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if len(slices.Compact(query[name])) > 1 {
			return nil, fmt.Errorf("the parameter %q has several values", name)
		}
		if err := checkParameter(name, query.Get(name)); err != nil {
			return nil, err
		}
	}
	if query.Has("sse-kms-key-id") && !strings.HasPrefix(query.Get("sse"), "aws:kms") {
		return nil, errors.New("sse-kms-key-id needs sse=aws:kms or sse=aws:kms:dsse")
	}
	return query, nil
}

func checkParameter(name, value string) error {
	choices, known := s3Choices[name]
	switch {
	case !known:
		return fmt.Errorf("unknown parameter %q: there are %s", name, strings.Join(slices.Sorted(maps.Keys(s3Choices)), ", "))
	case choices != nil && !slices.Contains(choices, value):
		return fmt.Errorf("%s must be %s", name, strings.Join(choices, " or "))
	case name == "sse-kms-key-id" && !keyIDSyntax.MatchString(value):
		return errors.New("sse-kms-key-id must be the ID, ARN or alias of a key")
	case name == "storage-class" && !storageClassSyntax.MatchString(value):
		return errors.New("storage-class must be a name in capitals, such as STANDARD_IA")
	case name == "storage-class" && (value == "GLACIER" || strings.Contains(value, "ARCHIVE")):
		return errors.New("storage-class must not be an archive class: objects must be readable at any time")
	case name == "endpoint":
		e, err := url.Parse(value)
		if err != nil || e.Host == "" || (e.Scheme != "http" && e.Scheme != "https") {
			return errors.New("endpoint must begin with https:// or http://")
		}
		if e.User != nil {
			return errCredentialsInURL
		}
	}
	return nil
}

var errCredentialsInURL = errors.New("credentials do not belong in the URL: " +
	"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role")
