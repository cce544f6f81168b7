// Package azurite installs and starts Microsoft's emulator of Azure Blob Storage. It needs Node with npm.
package azurite

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/install"
	"millrace/net/ports"
)

//go:embed package.json package-lock.json
var sources embed.FS

// The emulator's only account.
const (
	Account = "devstoreaccount1"
	Key     = "bm90LWEtc2VjcmV0"
)

// sasVersion is a version of the API that the emulator knows.
const sasVersion = "2023-11-03"

// Server is a running emulator with the container logs. Like an account, it rejects a version of the API that it does
// not know.
type Server struct {
	*broker.Broker
	// Endpoint is the value of the URL parameter endpoint.
	Endpoint string
	// SAS has the permissions that the manual asks for.
	SAS string
}

// Start starts an emulator that keeps its blobs in memory, and its log in dir.
func Start(ctx context.Context, dir string) (*Server, error) {
	home, err := install.Spec{Name: "azurite", Files: sources, Sources: []string{"package.json", "package-lock.json"}}.Dir(func(dir string) error {
		return install.Run(ctx, dir, "npm", "ci", "--silent", "--no-audit", "--no-fund", "--ignore-scripts")
	})
	if err != nil {
		return nil, err
	}
	free, err := ports.Addresses(1)
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(free[0])
	line := fmt.Sprintf("env AZURITE_ACCOUNTS=%s:%s %s/node_modules/.bin/azurite-blob --blobHost %s --blobPort %s "+
		"--inMemoryPersistence --disableTelemetry", Account, Key, home, host, port)
	s := &Server{Broker: broker.Command("azurite", line, dir, free[0]), Endpoint: "http://" + free[0] + "/" + Account}
	if err := s.Start(ctx); err != nil {
		return nil, err
	}
	if err := s.prepare(ctx); err != nil {
		return nil, errors.Join(err, s.Kill())
	}
	return s, nil
}

func (s *Server) prepare(ctx context.Context) error {
	if err := s.WaitReady(ctx); err != nil {
		return err
	}
	key, err := container.NewSharedKeyCredential(Account, Key)
	if err != nil {
		return err
	}
	expiry := time.Now().UTC().Add(24 * time.Hour)
	if err := s.createContainer(ctx, key, expiry); err != nil {
		return fmt.Errorf("creating the container: %w", err)
	}
	access := sas.BlobSignatureValues{Version: sasVersion, ContainerName: "logs", Permissions: "rwdl", ExpiryTime: expiry}
	signed, err := access.SignWithSharedKey(key)
	s.SAS = signed.Encode()
	return err
}

// createContainer does without the SDK's client, which asks for a newer version of the API than the emulator may know.
func (s *Server) createContainer(ctx context.Context, key *container.SharedKeyCredential, expiry time.Time) error {
	access := sas.AccountSignatureValues{Version: sasVersion, ResourceTypes: "c", Permissions: "c", ExpiryTime: expiry}
	signed, err := access.SignWithSharedKey(key)
	if err != nil {
		return err
	}
	address := s.Endpoint + "/logs?restype=container&" + signed.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, address, http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		return errors.New(response.Status)
	}
	return nil
}
