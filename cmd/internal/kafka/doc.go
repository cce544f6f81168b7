// Package kafka fetches Apache Kafka's published jars with Maven, using this package's pom.xml, and runs
// them: the broker as the baseline for comparisons, and the console tools as Java clients.
//
// The jars are fetched once into the user's cache directory, outside the repository. Java 25 and Maven must
// be installed; a missing one is reported.
package kafka
