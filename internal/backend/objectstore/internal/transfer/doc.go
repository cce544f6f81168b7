// Package transfer has what the drivers of object stores share: deadlines that follow a request's progress, listings,
// error responses and the renewal of secrets. It imports no cloud's SDK.
//
// A successful status alone is no evidence, because a gateway's page has one too. A listing, a download and the
// confirmation of a write must each have the form that a store gives it.
package transfer
