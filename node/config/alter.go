package config

import (
	"fmt"
	"slices"
	"strings"
)

// Op is an IncrementalAlterConfigs operation, numbered as in the protocol.
type Op int8

// The operations.
const (
	Set      Op = 0
	Delete   Op = 1
	Append   Op = 2
	Subtract Op = 3
)

// String returns Kafka's name for the operation.
func (o Op) String() string {
	names := [...]string{"SET", "DELETE", "APPEND", "SUBTRACT"}
	if o < 0 || int(o) >= len(names) {
		return fmt.Sprintf("operation %d", int8(o))
	}
	return names[o]
}

// Alter applies an operation to a config's current value, which is nil if unset. It returns the new canonical
// value, or nil if the config becomes unset. k is nil for an unknown name, which supports only Delete.
func (k *Key) Alter(op Op, current *string, value string) (*string, error) {
	if op == Delete {
		return nil, nil
	}
	if op == Append || op == Subtract {
		if k.Kind != List {
			//lint:ignore ST1005 clients are shown this sentence, in Kafka's words
			return nil, fmt.Errorf("Can't %v to key %s because its type is not LIST.", op, k.Name)
		}
		old := k.Default
		if current != nil {
			old = *current
		}
		parts := split(old)
		if op == Append {
			parts = split(old + "," + value)
		} else {
			gone := split(value)
			parts = slices.DeleteFunc(parts, func(p string) bool { return slices.Contains(gone, p) })
		}
		value = strings.Join(parts, ",")
	}
	canonical, err := k.Canonical(value)
	if err != nil {
		return nil, err
	}
	return &canonical, nil
}
