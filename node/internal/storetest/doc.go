// Package storetest runs whole brokers in the simulator, for the tests of package store, of its parts and of package
// diskspace. Those tests are in external test packages, because this package imports store, which imports the others.
//
// A test drives a [Cluster] from a script. [TopicCluster] and [MovingWorld] add a topic and its acknowledged values,
// and [Story] runs steps on five brokers until one fails. A step that only one package needs is in its own tests.
package storetest
