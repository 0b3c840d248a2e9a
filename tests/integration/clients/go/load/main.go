// Puts an ordinary load on a server with clientv3, and prints how often each outcome occurred, as "COUNT OUTCOME". Commands:
//
//	fleet CLIENTS SECONDS      each connects, watches and, with -ttl, keeps a lease alive; then all must get an event
//	puts CLIENTS EACH BYTES    all at once, while each connection keeps a lease alive
//	updates COUNT BYTES        one after another, each of which returns the previous value
//	logins CLIENTS             all at once
//	hashes CALLS               all at once
//	leases LEASES KEYS         grants leases, each with no key or one
package main

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

var (
	endpoints   = flag.String("endpoints", "", "host:port, separated by commas; the clients are spread over them")
	certDir     = flag.String("tls", "", "the directory of authority.crt")
	certificate = flag.String("certificate", "", "the name of a client certificate in that directory")
	user        = flag.String("user", "", "a user whose password is its name")
	ttl         = flag.Int64("ttl", 0, "the TTL of the clients' leases, in seconds")
	arrivals    = flag.Int("arrivals", 64, "the clients of the fleet that connect at a time")
	timeout     = flag.Duration("timeout", time.Minute, "the deadline of each step of a client")

	mutex    sync.Mutex
	outcomes = map[string]int{}
)

func main() {
	flag.Parse()
	arg := func(i int) int { return must(strconv.Atoi(flag.Arg(i))) }
	switch flag.Arg(0) {
	case "fleet":
		fleet(arg(1), time.Duration(arg(2))*time.Second)
	case "puts":
		puts(arg(1), arg(2), arg(3))
	case "updates":
		client, value := must(connect(0, new(atomic.Int32))), strings.Repeat("v", arg(2))
		parallel(arg(1), 1, func(ctx context.Context, _ int) {
			_, err := client.Put(ctx, "update", value, clientv3.WithPrevKV())
			record("update", err)
		})
	case "logins":
		parallel(arg(1), arg(1), func(_ context.Context, i int) {
			_, err := connect(i, new(atomic.Int32))
			record("login", err)
		})
	case "hashes":
		client := must(connect(0, new(atomic.Int32)))
		parallel(arg(1), arg(1), func(ctx context.Context, _ int) {
			_, err := client.HashKV(ctx, client.Endpoints()[0], 0)
			record("hash", err)
		})
	case "leases":
		leases(arg(1), arg(2) > 0)
	}
	mutex.Lock()
	for outcome, count := range outcomes {
		fmt.Println(count, outcome)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

// record counts the result of a step, and returns whether it succeeded.
func record(step string, err error) bool {
	mutex.Lock()
	defer mutex.Unlock()
	if err != nil {
		step += ": " + err.Error()
	}
	outcomes[step]++
	return err == nil
}

func parallel(tasks, workers int, task func(ctx context.Context, i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < tasks; i = int(next.Add(1)) - 1 {
				ctx, cancel := context.WithTimeout(context.Background(), *timeout)
				task(ctx, i)
				cancel()
			}
		})
	}
	group.Wait()
}

func connect(i int, dials *atomic.Int32) (*clientv3.Client, error) {
	all := strings.Split(*endpoints, ",")
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	config := clientv3.Config{
		Endpoints:   []string{all[i%len(all)]},
		DialTimeout: *timeout,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
		Username:    *user,
		Password:    *user,
		Logger:      zap.NewNop(),
	}
	if *certDir != "" {
		info := transport.TLSInfo{TrustedCAFile: filepath.Join(*certDir, "authority.crt")}
		if *certificate != "" {
			info.CertFile = filepath.Join(*certDir, *certificate+".crt")
			info.KeyFile = filepath.Join(*certDir, *certificate+".key")
		}
		config.TLS = must(info.ClientConfig())
	}
	return clientv3.New(config)
}

// keepLease grants a lease and records it if that is ever lost.
func keepLease(ctx context.Context, client *clientv3.Client, seconds int64) error {
	lease, err := client.Grant(ctx, seconds)
	if err != nil {
		return err
	}
	renewals := must(client.KeepAlive(context.Background(), lease.ID))
	go func() {
		for range renewals {
		}
		record("lost lease", nil)
	}()
	return nil
}

type member struct {
	client *clientv3.Client
	events clientv3.WatchChan
	dials  atomic.Int32
}

// join leaves a client that is refused connected, so that it keeps retrying as a real one would.
func (m *member) join(ctx context.Context, i int) (err error) {
	if m.client, err = connect(i, &m.dials); err != nil {
		return err
	}
	created := make(chan clientv3.WatchChan, 1)
	go func() {
		events := m.client.Watch(context.Background(), "fleet", clientv3.WithCreatedNotify())
		if response, open := <-events; open && response.Created {
			created <- events
		}
	}()
	select {
	case <-ctx.Done():
		return fmt.Errorf("no watch")
	case events := <-created:
		if *ttl > 0 {
			err = keepLease(ctx, m.client, *ttl)
		}
		if err == nil {
			m.events = events
			m.dials.Store(0)
		}
		return err
	}
}

func fleet(clients int, duration time.Duration) {
	members := make([]member, clients)
	parallel(clients, *arrivals, func(ctx context.Context, i int) { record("joined", members[i].join(ctx, i)) })
	time.Sleep(duration)
	var once sync.Once
	parallel(clients, clients, func(ctx context.Context, i int) {
		if members[i].events == nil {
			return
		}
		once.Do(func() { must(members[i].client.Put(ctx, "fleet", "")) })
		select {
		case response := <-members[i].events:
			record("notified", response.Err())
		case <-ctx.Done():
			record("notified", ctx.Err())
		}
		if members[i].dials.Load() > 0 {
			record("disconnected", nil)
		}
	})
}

func puts(clients, each, bytes int) {
	value := strings.Repeat("v", bytes)
	connections := make([]*clientv3.Client, clients)
	parallel(clients, min(clients, 64), func(ctx context.Context, i int) {
		connections[i] = must(connect(i, new(atomic.Int32)))
		must(0, keepLease(ctx, connections[i], max(*ttl, 5)))
	})
	parallel(clients*each, clients*each, func(ctx context.Context, i int) {
		_, err := connections[i%clients].Put(ctx, "put/"+strconv.Itoa(i), value)
		record("put", err)
	})
}

func leases(count int, withKeys bool) {
	client := must(connect(0, new(atomic.Int32)))
	parallel(count, 500, func(ctx context.Context, i int) {
		lease, err := client.Grant(ctx, 3600)
		if record("lease", err) && withKeys {
			key := fmt.Sprintf("/registry/events/default/pod-%d.%x", i, lease.ID)
			_, err = client.Put(ctx, key, "event", clientv3.WithLease(lease.ID))
			record("key", err)
		}
	})
}
