// Runs a continuous clientv3 workload (puts, gets, a watch, a lease, locks and elections) while the test stops and starts
// members. The arguments are the endpoints of all members.
//
// Each input line names a cluster event. The program waits until every job has completed a full round after that event,
// then prints "ok LINE". At end of input it checks the final invariants and prints "ok NAME" for each. On the first
// failure it prints "FAIL NAME reason" and exits. Retry statistics go to standard error.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// progressTimeout is how long a job may stall. Elections take one or two seconds, longer on a loaded machine.
const progressTimeout = 40 * time.Second

// job is an operation that runs in a loop.
type job struct {
	name string
	// step runs one round. Any error other than a violation is retried.
	step    func(ctx context.Context) error
	rounds  atomic.Int64
	failure atomic.Pointer[error]
	stats   attemptStats
}

// violation is an error that reports a violated guarantee. It is never retried.
type violation struct{ error }

func violationf(format string, args ...any) error {
	return violation{fmt.Errorf(format, args...)}
}

func (j *job) run(ctx context.Context) {
	for ctx.Err() == nil {
		start := time.Now()
		err := j.step(ctx)
		if _, fatal := err.(violation); fatal {
			j.failure.Store(&err)
			return
		}
		j.stats.add(err, time.Since(start))
		if err == nil {
			j.rounds.Add(1)
		}
	}
}

// awaitRounds waits for count more rounds. Only the second is certain to have started after this call.
func (j *job) awaitRounds(count int64) error {
	for start, target := time.Now(), j.rounds.Load()+count; j.rounds.Load() < target; time.Sleep(time.Millisecond) {
		if err := j.failure.Load(); err != nil {
			return fmt.Errorf("%s: %w", j.name, *err)
		}
		if time.Since(start) > progressTimeout {
			return fmt.Errorf("%s: no progress for %v; %v", j.name, progressTimeout, &j.stats)
		}
	}
	return nil
}

// report prints the result of a check and exits if it failed.
func report(name string, err error) {
	if err != nil {
		fmt.Println("FAIL", name, strings.ReplaceAll(err.Error(), "\n", " "))
		os.Exit(1)
	}
	fmt.Println("ok", name)
}

func main() {
	client, err := clientv3.New(clientv3.Config{
		Endpoints: os.Args[1:], DialTimeout: 10 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		report("connect", err)
	}
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	counters, watch, lease := newCounters(client), newWatch(client), newKeptLease(client)
	renewal := lease.job()
	jobs := append(counters.jobs(), watch.job())
	jobs = append(jobs, mutexJobs(client)...)
	for _, j := range append(jobs, renewal) {
		go j.run(ctx)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for _, j := range jobs {
			if err := j.awaitRounds(2); err != nil {
				report(lines.Text(), err)
			}
		}
		fmt.Println("ok", lines.Text())
	}
	counters.stop()
	for _, j := range append(jobs, renewal) {
		fmt.Fprintf(os.Stderr, "%s: %d rounds, %v\n", j.name, j.rounds.Load(), &j.stats)
	}
	report("no-gap-no-repeat", watch.awaitCaughtUp(ctx))
	report("lease-kept", errors.Join(renewal.awaitRounds(1), lease.verify(ctx)))
	stop()
}
