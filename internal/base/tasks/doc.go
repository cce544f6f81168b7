// Package tasks has the building blocks of background work in simulated code: a group of tasks that stop together, a lock, a
// semaphore, a rate limit and a back-off. They are made of the types of node/host, so the simulator schedules them.
package tasks
