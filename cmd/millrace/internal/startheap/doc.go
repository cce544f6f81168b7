// Package startheap spares a short command the two garbage collections during the initialization of its libraries,
// which take a sixth of its CPU time. It imports only the runtime, so that it is initialized before them.
package startheap
