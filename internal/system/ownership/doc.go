// Package ownership lets a command that root runs leave files that the service user can open.
package ownership
