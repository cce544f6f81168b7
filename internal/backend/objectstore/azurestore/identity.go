package azurestore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"

	"millrace/internal/backend/objectstore/internal/transfer"
)

// azureScope is the same in all of Azure's clouds.
const azureScope = "https://storage.azure.com/.default"

// The kinds of identities, as errors name them.
const (
	workloadIdentity = "workload identity"
	servicePrincipal = "service principal"
	managedIdentity  = "managed identity"
)

// azureIdentity is the source of access tokens. The environment selects it once. The SDK's default chain would try
// others after a failure, and run the Azure CLI.
type azureIdentity struct {
	kind                              string
	tenant, client, secret, tokenFile string
	transport                         *http.Transport
}

func findAzureIdentity(transport *http.Transport) (azureIdentity, error) {
	a := azureIdentity{tenant: os.Getenv("AZURE_TENANT_ID"), client: os.Getenv("AZURE_CLIENT_ID"),
		secret: os.Getenv("AZURE_CLIENT_SECRET"), tokenFile: os.Getenv("AZURE_FEDERATED_TOKEN_FILE"), transport: transport}
	switch {
	case a.tokenFile != "":
		a.kind = workloadIdentity
	case a.secret != "":
		a.kind = servicePrincipal
	case os.Getenv("AZURE_STORAGE_CONNECTION_STRING") != "":
		return a, errors.New("AZURE_STORAGE_CONNECTION_STRING is not supported: set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN")
	case os.Getenv("AZURE_CLIENT_CERTIFICATE_PATH") != "":
		return a, errors.New("AZURE_CLIENT_CERTIFICATE_PATH is not supported: use a workload or managed identity, or AZURE_CLIENT_SECRET")
	default:
		a.kind = managedIdentity
		return a, nil
	}
	if a.tenant == "" || a.client == "" {
		return a, fmt.Errorf("a %s needs AZURE_TENANT_ID and AZURE_CLIENT_ID", a.kind)
	}
	return a, nil
}

// fetch gets an access token.
func (a azureIdentity) fetch(ctx context.Context) (string, time.Time, error) {
	exchange := &transfer.TokenExchange{Context: ctx, Next: a.transport.Clone()}
	exchange.Next.DisableKeepAlives = true
	request := policy.TokenRequestOptions{Scopes: []string{azureScope}}
	if a.kind == managedIdentity {
		exchange.RetriesNotFound = true
		request.Claims = "{}"     // any claims bypass the process-wide cache, which would return a rejected token again
		exchange.Next.Proxy = nil // a proxy would reach the identity of its own machine
	}
	var token azcore.AccessToken
	credential, err := a.credential(azcore.ClientOptions{Transport: &http.Client{Transport: exchange}, Retry: policy.RetryOptions{MaxRetries: -1}})
	if err == nil {
		token, err = credential.GetToken(ctx, request)
	}
	if err == nil {
		return token.Token, token.ExpiresOn, nil
	}
	text := strings.ReplaceAll(err.Error(), strings.Repeat("-", 80), "") // the SDK's rules around a response
	message := fmt.Sprintf("no access token for the %s: %s", a.kind, transfer.Sanitize(text, a.secret))
	return "", time.Time{}, transfer.TokenFailure(message, exchange.Transient)
}

// credential returns a new one for each token, because it would cache a rejected token and a replaced token file.
// Instance discovery would ask the public cloud about the operator's own AZURE_AUTHORITY_HOST.
func (a azureIdentity) credential(o azcore.ClientOptions) (azcore.TokenCredential, error) {
	switch a.kind {
	case workloadIdentity:
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
			ClientOptions: o, TenantID: a.tenant, ClientID: a.client, TokenFilePath: a.tokenFile, DisableInstanceDiscovery: true})
	case servicePrincipal:
		return azidentity.NewClientSecretCredential(a.tenant, a.client, a.secret,
			&azidentity.ClientSecretCredentialOptions{ClientOptions: o, DisableInstanceDiscovery: true})
	}
	managed := &azidentity.ManagedIdentityCredentialOptions{ClientOptions: o}
	if a.client != "" {
		managed.ID = azidentity.ClientID(a.client)
	}
	return azidentity.NewManagedIdentityCredential(managed)
}
