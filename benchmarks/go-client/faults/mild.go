// The load during a mild fault. tests/src/faults/mild/clients.ts has the same load for the client of etcd-ts.
//
// Sends a put and a get for each line of the standard input, and prints "served" or "failed ERROR" for each. A watch prints
// "watching NAME", and later "event NAME" or "ended ERROR". A lock wait prints "locked NAME" or "ended ERROR".

package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type mildSettings struct {
	Name, QuietKey       string
	Locks                []string
	LeaseTTLs            []int64
	LockTTL              int
	StaggerMs, TimeoutMs time.Duration
}

func request(client *clientv3.Client, name string, op clientv3.Op) {
	ctx, cancel := context.WithTimeout(context.Background(), settings.Mild.TimeoutMs*time.Millisecond)
	defer cancel()
	if _, err := client.Do(ctx, op); err != nil {
		fmt.Printf("failed %s: %v\n", name, err)
	} else {
		fmt.Println("served")
	}
}

// watchQuietKey returns once the watch exists.
func watchQuietKey(ctx context.Context, client *clientv3.Client, name string) {
	responses := client.Watch(ctx, settings.Mild.QuietKey, clientv3.WithCreatedNotify())
	<-responses
	fmt.Println("watching", name)
	go func() {
		var err error
		for response := range responses {
			if len(response.Events) > 0 {
				fmt.Println("event", name)
				return
			}
			err = response.Err()
		}
		fmt.Printf("ended watch %s: %v\n", name, err)
	}()
}

func waitForLock(client *clientv3.Client, name string) {
	session := must(concurrency.NewSession(client, concurrency.WithTTL(settings.Mild.LockTTL)))
	if err := concurrency.NewMutex(session, name).Lock(context.Background()); err != nil {
		fmt.Printf("ended %s: %v\n", name, err)
	} else {
		fmt.Println("locked", name)
	}
}

func runMild(endpoints []string) {
	load := settings.Mild
	var clients []*clientv3.Client
	for i, lock := range load.Locks {
		// The keepalive settings are those of Kubernetes.
		client := must(clientv3.New(clientv3.Config{
			Endpoints:            []string{endpoints[i%len(endpoints)]},
			DialKeepAliveTime:    30 * time.Second,
			DialKeepAliveTimeout: 10 * time.Second,
		}))
		for _, ttl := range load.LeaseTTLs {
			lease(client, fmt.Sprintf("%s/lease/%d/%d", load.Name, i, ttl), ttl)
		}
		watchQuietKey(context.Background(), client, fmt.Sprint(i))
		watchQuietKey(clientv3.WithRequireLeader(context.Background()), client, fmt.Sprint(i, ", which requires a leader"))
		// The streams stay where they are, and the lock wait shares that of the first watch.
		client.SetEndpoints(endpoints...)
		go waitForLock(client, lock)
		clients = append(clients, client)
		time.Sleep(load.StaggerMs * time.Millisecond)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		go request(clients[0], "put", clientv3.OpPut(load.Name, "value"))
		go request(clients[1], "get", clientv3.OpGet(load.Name))
	}
}
