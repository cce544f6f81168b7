// Package aclcmd implements `millrace acl`.
package aclcmd
