// Package faultwire has the JSON messages of the fault API, which its server (package faultapi) and `millrace fault`
// share.
package faultwire
