package schemas

import "fmt"

// Code is the error_code of Confluent's API.
type Code int

// The error codes. The first three digits are the HTTP status.
const (
	SubjectNotFound       Code = 40401
	VersionNotFound       Code = 40402
	SchemaNotFound        Code = 40403
	SubjectSoftDeleted    Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionSoftDeleted    Code = 40406
	VersionNotSoftDeleted Code = 40407
	ConfigNotFound        Code = 40408
	ModeNotFound          Code = 40409
	Incompatible          Code = 409
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidLevel          Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	ReferenceExists       Code = 42206
	IDMismatch            Code = 42207
	InvalidSubject        Code = 42208
	SchemaTooLarge        Code = 42209
	InvalidRuleSet        Code = 42210
	ContextNotEmpty       Code = 42211
)

// Error is a refusal. Its message is in the words of the API, which tools compare.
type Error struct {
	Code    Code
	Message string
	// Referrers are the versions that prevent a deletion. The message leaves them out, since ACLs may hide them.
	Referrers []*Version
}

func (e *Error) Error() string { return e.Message }

func refuse(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// NoSubject is the error for a subject without versions.
func NoSubject(subject string) error {
	return refuse(SubjectNotFound, "Subject '%s' not found.", subject)
}

// NoVersion is the error for a version that a subject does not have.
func NoVersion(version int32) error { return refuse(VersionNotFound, "Version %d not found.", version) }

// NoSchema is the error for an unknown id, or a schema that a subject does not have.
func NoSchema() error { return refuse(SchemaNotFound, "Schema not found") }
