// The load of `npm run bench -- --faults` with etcd's Go client. tests/src/faults/clients.ts has the same load for the client of
// etcd-ts, and passes the settings.
//
//	faults SETTINGS_JSON ENDPOINT...
//
// Prints a line for each observation until it is killed: "wrote", "failed ERROR", "event WATCHER", "leased KEY" or "lost KEY".
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var settings struct {
	WatchedKey                  string
	ValueBytes, LeasesPerMember int
	TTL                         int64
	PauseMs, TimeoutMs          time.Duration
	// If present, the load is that of mild.go.
	Mild *mildSettings
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func write(client *clientv3.Client) {
	value := strings.Repeat("x", settings.ValueBytes)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), settings.TimeoutMs*time.Millisecond)
		if _, err := client.Put(ctx, "go/written", value); err != nil {
			fmt.Println("failed", err)
		} else {
			fmt.Println("wrote")
		}
		cancel()
		time.Sleep(settings.PauseMs * time.Millisecond)
	}
}

// watch returns once the watch exists. The client closes a watch whose member has no leader, so it is then opened again.
func watch(client *clientv3.Client, watcher int) {
	ctx := clientv3.WithRequireLeader(context.Background())
	responses := client.Watch(ctx, settings.WatchedKey, clientv3.WithCreatedNotify())
	revision := (<-responses).Header.Revision
	go func() {
		for {
			for response := range responses {
				for _, event := range response.Events {
					revision = event.Kv.ModRevision
					fmt.Println("event", watcher)
				}
			}
			time.Sleep(settings.PauseMs * time.Millisecond)
			responses = client.Watch(ctx, settings.WatchedKey, clientv3.WithRev(revision+1))
		}
	}()
}

func lease(client *clientv3.Client, key string, ttl int64) {
	ctx := context.Background()
	id := must(client.Grant(ctx, ttl)).ID
	renewals := must(client.KeepAlive(ctx, id))
	must(client.Put(ctx, key, "", clientv3.WithLease(id)))
	fmt.Println("leased", key)
	go func() {
		for range renewals {
		}
		fmt.Println("lost", key)
	}()
}

func main() {
	if err := json.Unmarshal([]byte(os.Args[1]), &settings); err != nil {
		log.Fatal(err)
	}
	endpoints := os.Args[2:]
	if settings.Mild != nil {
		runMild(endpoints)
		return
	}
	var clients []*clientv3.Client
	for i, endpoint := range endpoints {
		// The keepalive settings are those of etcdctl.
		client := must(clientv3.New(clientv3.Config{
			Endpoints:            []string{endpoint},
			DialKeepAliveTime:    2 * time.Second,
			DialKeepAliveTimeout: 6 * time.Second,
		}))
		for j := range settings.LeasesPerMember {
			lease(client, fmt.Sprintf("go/lease/%d/%d", i, j), settings.TTL)
		}
		watch(client, i)
		// The streams stay where they are, so every member has some.
		client.SetEndpoints(endpoints...)
		clients = append(clients, client)
	}
	write(clients[0])
}
