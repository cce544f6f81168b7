// Command fetch downloads Kafka's jars unless they are cached, and prints their directory.
package main
