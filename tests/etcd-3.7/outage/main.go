// Keeps one client of etcd busy during an outage: outage ENDPOINT.
//
// It prints "watching" and waits for a line of input, which says that the outage has begun. Then its puts time out or are
// cancelled, and it prints how they ended. After another line it writes the watched key, and prints the event and the number
// of connections that it has opened.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const puts = 1500

func main() {
	var connections atomic.Int32
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		connections.Add(1)
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   os.Args[1:],
		Logger:      zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)},
	})
	if err != nil {
		log.Fatal(err)
	}
	input := bufio.NewScanner(os.Stdin)
	events := client.Watch(context.Background(), "watched", clientv3.WithCreatedNotify())
	<-events
	fmt.Println("watching")
	input.Scan()

	timeout, stop := context.WithTimeout(context.Background(), 3*time.Second)
	defer stop()
	// The server is not told when these end.
	cancelled, cancel := context.WithCancel(context.Background())
	context.AfterFunc(timeout, cancel)
	var mutex sync.Mutex
	var group sync.WaitGroup
	outcomes := map[string]int{}
	for _, ctx := range []context.Context{timeout, cancelled} {
		for range puts {
			group.Go(func() {
				_, err := client.Put(ctx, "key", "value")
				mutex.Lock()
				defer mutex.Unlock()
				outcomes[fmt.Sprint(err)]++
			})
		}
	}
	group.Wait()
	fmt.Println("outcomes", outcomes)
	input.Scan()

	for {
		if _, err := client.Put(context.Background(), "watched", "after"); err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Printf("event %s, connections %d\n", (<-events).Events[0].Kv.Value, connections.Load())
}
