// Avrooracle compares internal/format/schema/avro with Apache Avro's Java library (make avro-oracle).
//
// It generates seeded pairs of schemas: a random one, and a copy with a few changes, some of which make it invalid. Both
// implementations say whether they accept each schema, print its canonical text, and list the kinds of incompatibility in both
// directions. Any difference is a failure, and so is a run in which an outcome or a kind of incompatibility is rare.
//
// The generator avoids the deliberate differences that the documentation of internal/format/schema/avro lists.
//
// Maven fetches the jars once into the user's cache directory. A JDK 25 must be installed. With --jars the program only prints the
// directory of the jars.
package main
