package wal

import "uuid"

func uuids(given [16]byte) []string {
	return []string{uuid.UUID(given).String(), uuid.New().String()} // want "uuid.New in a simulated package"
}
