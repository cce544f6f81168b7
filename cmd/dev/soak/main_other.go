//go:build !linux

package main

import "log"

func main() { log.Fatal("soak needs Linux, for its namespaces and /proc") }
