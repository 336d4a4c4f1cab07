// The Go program of docs/tutorial/other-languages.md.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:]})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	// Without a deadline, a request waits for as long as no member is reachable.
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	if _, err := client.Put(ctx, "/greeting", "hello from Go"); err != nil {
		log.Fatal(err)
	}
	response, err := client.Get(ctx, "/greeting")
	if err != nil {
		log.Fatal(err)
	}
	for _, kv := range response.Kvs {
		fmt.Println(string(kv.Value))
	}
}
