package s3server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"

	"millrace/cmd/internal/broker"
	"millrace/net/ports"
)

// The kinds of servers.
const (
	Versity = "versitygw"
	Seaweed = "seaweedfs"
)

// Environment has the server's static keys, and keeps the AWS SDK from looking for others.
const Environment = "AWS_ACCESS_KEY_ID=millrace AWS_SECRET_ACCESS_KEY=not-a-secret AWS_EC2_METADATA_DISABLED=true"

const versityVersion, seaweedVersion = "v1.8.0", "4.18"

// Install returns the program of a kind of server.
func Install(ctx context.Context, kind string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	var program string
	var cmd *exec.Cmd
	switch dir := filepath.Join(cache, "millrace", kind+"-"); kind {
	case Versity:
		program = filepath.Join(dir+versityVersion, "versitygw")
		cmd = exec.CommandContext(ctx, "go", "install", "github.com/versity/versitygw/cmd/versitygw@"+versityVersion)
		cmd.Env = append(os.Environ(), "GOBIN="+filepath.Dir(program), "CGO_ENABLED=0")
	case Seaweed:
		program = filepath.Join(dir+seaweedVersion, "bin", "weed")
		cmd = exec.CommandContext(ctx, "micromamba", "create", "-y", "-p", dir+seaweedVersion, "-c", "conda-forge", "seaweedfs="+seaweedVersion)
	default:
		return "", fmt.Errorf("unknown S3 server %q: want %s or %s", kind, Versity, Seaweed)
	}
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("installing %s: %w\n%s", kind, err, out)
	}
	return program, nil
}

// URL returns the remote.storage.url of the server at an address.
func URL(address string) string { return "s3://logs/cluster?endpoint=http://" + address }

// Start starts a server with the bucket of URL. Its process can be killed and started again like a broker's.
func Start(ctx context.Context, kind, dir string) (*broker.Broker, error) {
	program, err := Install(ctx, kind)
	if err != nil {
		return nil, err
	}
	free, err := ports.Addresses(8)
	if err != nil {
		return nil, err
	}
	flags := " --access millrace --secret not-a-secret --port {listen} --quiet posix {data}"
	if kind == Seaweed {
		flags = " server -dir {data} -ip 127.0.0.1 -ip.bind 127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB 256 -volume.max 50 -s3 -s3.port.iceberg 0"
		for i, service := range []string{"s3", "master", "volume", "filer"} {
			_, port, _ := net.SplitHostPort(free[2*i])
			_, grpc, _ := net.SplitHostPort(free[2*i+1])
			flags += fmt.Sprintf(" -%s.port %s -%[1]s.port.grpc %[3]s", service, port, grpc)
		}
	}
	s := broker.Command(kind, "env "+Environment+" "+program+flags, dir, free[0])
	if err := os.MkdirAll(filepath.Join(s.Data, "logs"), 0o755); err != nil {
		return nil, err
	}
	if err := s.Start(ctx); err != nil {
		return nil, err
	}
	err = s.WaitReady(ctx)
	if err == nil && kind == Seaweed {
		const filer = 6
		err = createSeaweedBucket(ctx, free[filer])
	}
	if err != nil {
		return nil, errors.Join(err, s.Kill())
	}
	return s, nil
}

// createSeaweedBucket creates the bucket of URL as a directory of the filer. SeaweedFS would create it with the first object, but a
// broker lists the bucket before it writes.
func createSeaweedBucket(ctx context.Context, filer string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+filer+"/buckets/logs/", http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("creating the bucket: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		return fmt.Errorf("creating the bucket: %s", response.Status)
	}
	return nil
}
