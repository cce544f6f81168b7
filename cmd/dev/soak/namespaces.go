//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// parentNamespace is the environment variable in which the first process passes its mount namespace to the second.
const parentNamespace = "SOAK_PARENT_NAMESPACE"

// errReported means that the second process has failed, and has printed why.
var errReported = errors.New("the run failed")

// inNamespaces starts this program again in new mount and network namespaces, and calls run there. The second process is killed when
// the first ends, and the brokers when the second ends. The kernel then removes the mounts, so even SIGKILL leaves none.
func inNamespaces(ctx context.Context, run func() error) error {
	namespace, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return err
	}
	parent := os.Getenv(parentNamespace)
	if parent != "" && parent != namespace {
		if err := enableLoopback(); err != nil {
			return fmt.Errorf("enable the loopback interface: %w", err)
		}
		return run()
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // Pdeathsig is sent when the parent thread ends
	cmd := exec.CommandContext(ctx, self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), parentNamespace+"="+namespace)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("create mount and network namespaces, which needs root: %w", err)
	}
	err = cmd.Wait()
	if cmd.ProcessState.ExitCode() == 1 {
		return errReported
	}
	return err
}

func enableLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_LOOPBACK | unix.IFF_RUNNING)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, request)
}
