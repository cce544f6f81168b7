package objectstore

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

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
	case u.Scheme == "az":
		return openAzure(u, clock)
	case u.Scheme == "gs":
		return openGCS(u, clock)
	case u.Scheme != "s3" && u.Scheme != "file":
		return nil, errUnknownURL
	case u.User != nil:
		return nil, errCredentialsInURL
	case u.Scheme == "s3":
		return openS3(u, clock, forRoute)
	case u.Host != "" || len(u.Path) < 2 || u.RawQuery != "":
		return nil, errors.New("a directory is written file:///DIRECTORY, with three slashes and no parameters")
	}
	return openDirectory(osfile.PathOf(u), clock), nil
}

// DirectoryURL returns the URL of a directory with an absolute path.
func DirectoryURL(dir string) string { return osfile.URL(dir) }

var errCredentialsInURL = errors.New("credentials do not belong in the URL: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role")

// loan is a caller's buffer, which goroutines that outlive the call must no longer touch.
type loan struct {
	mu   sync.Mutex
	data []byte
}

func (l *loan) ReadAt(p []byte, at int64) (int, error) {
	return l.use(func() int { return copy(p, l.data[at:]) })
}

func (l *loan) WriteAt(p []byte, at int64) (int, error) {
	return l.use(func() int { return copy(l.data[at:], p) })
}

func (l *loan) use(do func() int) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.data == nil {
		return 0, context.Canceled
	}
	return do(), nil
}

func (l *loan) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.data = nil
}

// lend returns a reader of data that fails once end was called.
func lend(data []byte) (r *io.SectionReader, end func()) {
	l := &loan{data: data}
	return io.NewSectionReader(l, 0, int64(len(data))), l.end
}
