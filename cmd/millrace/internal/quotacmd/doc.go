// Package quotacmd implements `millrace quota`.
package quotacmd
