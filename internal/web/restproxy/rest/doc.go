// Package rest holds what versions 2 and 3 of the REST proxy share: errors, JSON bodies, topic metadata, and producing.
package rest
