// Package rest holds what the HTTP APIs for records share: errors, JSON bodies, topic metadata, and producing.
package rest
