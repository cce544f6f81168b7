//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"millrace/internal/system/ctxtime"
)

const (
	figuresRounds = "--rounds 3 --floor=false --warm 1"
	figuresPair   = figuresRounds + " --loads sync-50,sync-1,txn-20,fanout-200,javasteady"
	// maxBusyShare is the share of the CPU time that other programs may use on an idle machine.
	maxBusyShare = 0.15
)

// figureRuns measure the headline figures of docs/performance.md, and its section "Beside Kafka".
var figureRuns = []struct {
	run       func(context.Context, []string) error
	arguments string
}{
	{runPair, figuresPair + ",commit-1,keyed-zstd,recompress-zstd,java12,small,p64k,p1k12,c1k,monitor-1000"},
	{runPair, figuresPair + ",tiny,java12,rd12,c1k --cluster"},
	{runPair, figuresRounds + " --synced --stored 0 --loads tiny,small,p1k12"},
	{runPair, figuresRounds + " --stored 0 --loads smallwide,pwide,cwide"},
	{runPair, figuresRounds + " --loads pwide,cwide --cluster"},
	{runPair, figuresRounds + " --loads pwide,cwide --tls"},
	{runVolumesAsRoot, "--against kafka --volumes 1 --warm-up 1m --loads librdkafka-keyed:3:1000"},
	{runFailover, "--times 3 --how kill --broker kafka"},
	{runFailover, "--times 3 --how kill"},
	{runReplace, "--broker kafka"},
	{runReplace, ""},
}

func runFigures(ctx context.Context, args []string) (failures error) {
	if len(args) > 0 {
		return errors.New("figures takes no arguments: pair, failover and replace run parts of it")
	}
	if err := requireIdleMachine(ctx); err != nil {
		return err
	}
	for _, f := range figureRuns {
		failures = errors.Join(failures, f.run(ctx, strings.Fields(f.arguments)))
		fmt.Println()
	}
	return failures
}

// runVolumesAsRoot is runVolumes, which needs loop devices and cgroups. Other users get the remaining figures.
func runVolumesAsRoot(ctx context.Context, args []string) error {
	if os.Geteuid() != 0 {
		fmt.Println("The limited volume is not measured: that needs root.")
		return nil
	}
	return runVolumes(ctx, args)
}

func requireIdleMachine(ctx context.Context) error {
	busyBefore, idleBefore, err := machineTicks()
	if err != nil {
		return err
	}
	if err := ctxtime.Sleep(ctx, 3*time.Second); err != nil {
		return err
	}
	busy, idle, err := machineTicks()
	if err != nil {
		return err
	}
	busy, idle = busy-busyBefore, idle-idleBefore
	if share := busy / (busy + idle); share > maxBusyShare {
		return fmt.Errorf("other programs use %.0f%% of the CPU time: the figures need an idle machine", 100*share)
	}
	return nil
}

// machineTicks returns the time that all cores have spent running programs, and without work.
func machineTicks() (busy, idle float64, err error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0, err
	}
	var user, nice, system, ioWait float64
	_, err = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f", &user, &nice, &system, &idle, &ioWait)
	return user + nice + system, idle + ioWait, err
}
