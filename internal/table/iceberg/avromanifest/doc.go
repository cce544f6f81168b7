// Package avromanifest writes and reads the Avro files of Iceberg's manifests and manifest lists. The same input gives
// the same bytes, so simulated code may use it.
//
// It is apart from package iceberg, whose types the schema formats import, so that only a program with tables requires
// the Avro library (decision 162).
package avromanifest
