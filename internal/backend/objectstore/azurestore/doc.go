// Package azurestore implements host.Bucket for Azure Blob Storage (decision 63).
package azurestore
