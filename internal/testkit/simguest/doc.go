// Package simguest has what the test kit does differently inside a guest of `millrace sim test`: it knows the seed, and
// delays the network and the disks. Package wasmtest is the host's side.
package simguest
