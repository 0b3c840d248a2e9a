package main

import (
	"fmt"
	"sync"
	"time"
)

// attemptStats records the errors and the maximum latency of the attempts of a job.
type attemptStats struct {
	sync.Mutex
	errors                 map[string]int
	consecutiveFailures    int
	maxConsecutiveFailures int
	maxLatency             time.Duration
}

func (s *attemptStats) add(err error, latency time.Duration) {
	s.Lock()
	defer s.Unlock()
	s.maxLatency = max(s.maxLatency, latency)
	if err == nil {
		s.consecutiveFailures = 0
		return
	}
	if s.errors == nil {
		s.errors = map[string]int{}
	}
	s.errors[err.Error()]++
	s.consecutiveFailures++
	s.maxConsecutiveFailures = max(s.maxConsecutiveFailures, s.consecutiveFailures)
}

func (s *attemptStats) String() string {
	s.Lock()
	defer s.Unlock()
	return fmt.Sprintf("max consecutive failures %d, max latency %v, errors %v", s.maxConsecutiveFailures, s.maxLatency, s.errors)
}
