package objectstore

import (
	"errors"
	"net/url"
	"strings"

	"millrace/internal/base/driver"
	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// Opener returns the bucket of a URL with its cloud's scheme. forRoute is set for replication.route.url.
type Opener = func(u *url.URL, clock host.Clock, forRoute bool) (host.Bucket, error)

// The drivers of the clouds, which the packages below drivers register.
var (
	S3    = driver.NewSlot[Opener](driver.S3)
	GCS   = driver.NewSlot[Opener](driver.GCS)
	Azure = driver.NewSlot[Opener](driver.Azure)
)

var clouds = map[string]*driver.Slot[Opener]{"s3": S3, "gs": GCS, "az": Azure}

// Open returns the bucket of a URL. It sends no request and writes nothing. Its errors never repeat the URL, which
// may have a secret by mistake.
func Open(address string, clock host.Clock) (host.Bucket, error) {
	return openURL(address, clock, false)
}

// OpenForRoute is Open for replication.route.url, whose objects are few and temporary. It also accepts S3 Express.
func OpenForRoute(address string, clock host.Clock) (host.Bucket, error) {
	return openURL(address, clock, true)
}

var errUnknownURL = errors.New("want s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX?account=ACCOUNT or file:///DIRECTORY")

func openURL(address string, clock host.Clock, forRoute bool) (host.Bucket, error) {
	u, err := osfile.ParseURL(strings.TrimSpace(address))
	if err != nil || u.Opaque != "" || u.Fragment != "" {
		return nil, errUnknownURL
	}
	hasClass := u.Query().Has("storage-class") || u.Query().Has("access-tier")
	switch {
	case forRoute && hasClass && u.Scheme != "s3": // on S3, a bucket policy may demand a class
		return nil, errors.New("the objects of replication always have the standard class: remove storage-class or access-tier")
	case clouds[u.Scheme] != nil:
		open, err := clouds[u.Scheme].Get()
		if err != nil {
			return nil, err
		}
		return open(u, clock, forRoute)
	case u.Scheme != "file":
		return nil, errUnknownURL
	case u.User != nil || u.Host != "" || len(u.Path) < 2 || u.RawQuery != "":
		return nil, errors.New("a directory is written file:///DIRECTORY, with three slashes and no parameters")
	}
	return openDirectory(osfile.PathOf(u), clock), nil
}

// DirectoryURL returns the URL of a directory with an absolute path.
func DirectoryURL(dir string) string { return osfile.URL(dir) }
