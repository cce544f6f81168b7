// Package registryclient is the Schema Registry client of `millrace schema`, `consume` and `produce`.
//
// [Connect] uses the registry that the user has named. Otherwise it asks the brokers, over the Kafka connection, where they serve
// theirs. From this machine such an address may lead elsewhere, as through a tunnel, so the server is verified first: an open one by
// its cluster id, and one that asks for credentials by the random instance name that its broker reported. Redirects are never
// followed.
//
// Commands that only read schemas use a [Resolver], which reads the topic _schemas if no registry is named. That also works where
// only the Kafka port is reachable.
package registryclient
