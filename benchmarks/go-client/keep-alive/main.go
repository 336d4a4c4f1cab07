// Renews leases with etcd's own Go client, as etcd's benchmark tool does: one call of KeepAliveOnce, which is a stream
// of its own, after the other in each of several goroutines that share connections.
//
//	keep-alive ENDPOINT CONNECTIONS GOROUTINES COUNT
//
// Prints {"count", "seconds", "meanUs", "p99Us"}.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func number(text string) int {
	value, err := strconv.Atoi(text)
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	endpoint := os.Args[1]
	connections, goroutines, count := number(os.Args[2]), number(os.Args[3]), number(os.Args[4])
	ctx := context.Background()
	clients := make([]*clientv3.Client, connections)
	leases := make([]clientv3.LeaseID, goroutines)
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			log.Fatal(err)
		}
		clients[i] = client
	}
	for i := range leases {
		granted, err := clients[i%connections].Grant(ctx, 3600)
		if err != nil {
			log.Fatal(err)
		}
		leases[i] = granted.ID
	}
	took := make([]float64, count)
	var next atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for i := range leases {
		all.Add(1)
		go func() {
			defer all.Done()
			for {
				call := next.Add(1) - 1
				if call >= int64(count) {
					return
				}
				sent := time.Now()
				if _, err := clients[i%connections].KeepAliveOnce(ctx, leases[i]); err != nil {
					log.Fatal(err)
				}
				took[call] = float64(time.Since(sent).Microseconds())
			}
		}()
	}
	all.Wait()
	seconds := time.Since(began).Seconds()
	sort.Float64s(took)
	sum := 0.0
	for _, each := range took {
		sum += each
	}
	err := json.NewEncoder(os.Stdout).Encode(map[string]float64{
		"count":   float64(count),
		"seconds": seconds,
		"meanUs":  sum / float64(count),
		"p99Us":   took[min(count-1, count*99/100)],
	})
	if err != nil {
		log.Fatal(err)
	}
}
