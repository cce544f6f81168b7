// Examples tests `millrace chaos -- COMMAND` and the services in examples/ against each other. It builds the services, and runs
// each with and without its bugs. A correct service must pass. A bug must fail the run with the expected finding, whose fix must
// name the setting of the service's client library.
//
// It runs in the root of the repository, and needs build/millrace, Python 3.15 with venv, JDK 25 and Maven. The runs mostly wait, so
// several overlap. Each leaves its JSON report, its timeline and the service's output in build/examples.
//
//	examples --seeds 20 --bug-seeds 3   full runs of each service and each bug
//	examples --sample 39                short runs of each correct service and one of its bugs, chosen by this seed
package main
