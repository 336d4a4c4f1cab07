// Signs in with etcd's own Go client, and stays within the rights of its user, who may read and write what begins with own/.
//
//	sign-in ENDPOINT USER PASSWORD [AUTHORITY]
//
// AUTHORITY is a file with the certificate that the server's must be signed by.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	config := clientv3.Config{Endpoints: os.Args[1:2], Username: os.Args[2], Password: os.Args[3], DialTimeout: 30 * time.Second}
	if len(os.Args) > 4 {
		pem, err := os.ReadFile(os.Args[4])
		check(err)
		authorities := x509.NewCertPool()
		authorities.AppendCertsFromPEM(pem)
		config.TLS = &tls.Config{RootCAs: authorities}
	}
	client, err := clientv3.New(config)
	check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	events := client.Watch(ctx, "own/", clientv3.WithPrefix())
	session, err := concurrency.NewSession(client)
	check(err)
	mutex := concurrency.NewMutex(session, "own/go lock")
	check(mutex.Lock(ctx))
	_, err = client.Put(ctx, "own/go", "one", clientv3.WithLease(session.Lease()))
	check(err)
	answer, err := client.Get(ctx, "own/go")
	check(err)
	fmt.Printf("%s\n", answer.Kvs[0].Value)
	fmt.Println((<-events).Events[0].Type)
	check(mutex.Unlock(ctx))
	check(session.Close())

	if _, err = client.Get(ctx, "other"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		log.Fatalf("a forbidden Get: %v", err)
	}
	config.Password += "!"
	if _, err = clientv3.New(config); !errors.Is(err, rpctypes.ErrAuthFailed) {
		log.Fatalf("a wrong password: %v", err)
	}
}
