// Runs one round of a load with etcd's Go client, over keys with incompressible values. See -help for the flags.
//
// It prepares the load, prints "ready" and waits for a line of input, so that the caller can measure the members during
// the round alone. Then it prints {"count", "seconds", "p50Us", "p99Us"}, with -latencies also
// "latenciesUs", and exits at the end of its input.
package main

import (
	"bufio"
	"context"
	crand "crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	endpoints  = flag.String("endpoints", "", "client URLs, separated by commas")
	certFile   = flag.String("cert", "", "for mutual TLS: a certificate that is also its own CA")
	keyFile    = flag.String("key", "", "the key of that certificate")
	load       = flag.String("load", "", "fill, steady, get, list or put")
	root       = flag.String("prefix", "/registry", "the prefix of all keys")
	keys       = flag.Int("keys", 20000, "number of keys")
	valueBytes = flag.Int("value-bytes", 2048, "size of a value")
	inFlight   = flag.Int("in-flight", 64, "concurrent requests, unless -rate is given")
	rate       = flag.Int("rate", 0, "requests per second, sent whether or not earlier ones have completed")
	requests   = flag.Int("requests", 0, "ends a round after this many requests, instead of after -seconds")
	seconds    = flag.Float64("seconds", 5, "length of the round; fill ends when every key is written")
	printsAll  = flag.Bool("latencies", false, "also prints the latency of every request")
)

const (
	prefixes = 10
	pageKeys = 500
	// One request of the steady load in this many is a list.
	listEvery = 200
)

var (
	ctx    = context.Background()
	client *clientv3.Client
	noise  string
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func prefixOf(n int) string { return fmt.Sprintf("%s/kind-%d/", *root, n%prefixes) }
func keyOf(n int) string    { return fmt.Sprintf("%sdefault/object-%06d", prefixOf(n), n) }

func newValue() string {
	at := rand.IntN(len(noise) - *valueBytes)
	return noise[at : at+*valueBytes]
}

func fill(n int) { must(client.Put(ctx, keyOf(n), newValue())) }
func put(int)    { fill(rand.IntN(*keys)) }
func get(int)    { must(client.Get(ctx, keyOf(rand.IntN(*keys)))) }

func list(int) {
	must(client.Get(ctx, prefixOf(rand.IntN(prefixes)), clientv3.WithPrefix(), clientv3.WithLimit(pageKeys)))
}

// The requests of a Kubernetes API server: gets, updates guarded by the key's revision, and an occasional list, with
// one watcher per prefix that asks for previous values.
func prepareSteady() (request func(int), finish func()) {
	revisions := make([]atomic.Int64, *keys)
	listed := must(client.Get(ctx, *root+"/", clientv3.WithPrefix(), clientv3.WithKeysOnly()))
	for _, kv := range listed.Kvs {
		var n int
		must(fmt.Sscanf(string(kv.Key[len(kv.Key)-6:]), "%d", &n))
		revisions[n].Store(kv.ModRevision)
	}
	var updates, events atomic.Int64
	for n := range prefixes {
		watch := client.Watch(ctx, prefixOf(n), clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		<-watch
		go func() {
			for response := range watch {
				events.Add(int64(len(response.Events)))
			}
		}()
	}
	update := func() {
		n := rand.IntN(*keys)
		key := keyOf(n)
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revisions[n].Load())
		response := must(client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, newValue())).Else(clientv3.OpGet(key)).Commit())
		if response.Succeeded {
			revisions[n].Store(response.Header.Revision)
			updates.Add(1)
		}
	}
	request = func(n int) {
		switch {
		case n%listEvery == listEvery-1:
			list(n)
		case rand.IntN(2) == 0:
			get(n)
		default:
			update()
		}
	}
	finish = func() {
		for deadline := time.Now().Add(10 * time.Second); events.Load() != updates.Load(); time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				log.Fatalf("%d events for %d updates", events.Load(), updates.Load())
			}
		}
	}
	return request, finish
}

// Collects the latencies of requests, in microseconds.
type latencies struct {
	sync.Mutex
	all []float64
}

func (l *latencies) time(request func(int), n int) {
	sent := time.Now()
	request(n)
	took := float64(time.Since(sent).Microseconds())
	l.Lock()
	defer l.Unlock()
	l.all = append(l.all, took)
}

// Sends requests at random times, as independent clients do.
func atRate(request func(int), took *latencies, isDone func(n int, elapsed time.Duration) bool) {
	var pending sync.WaitGroup
	began := time.Now()
	for n, due := 0, time.Duration(0); !isDone(n, due); n++ {
		time.Sleep(due - time.Since(began))
		pending.Go(func() { took.time(request, n) })
		due += time.Duration(rand.ExpFloat64() * float64(time.Second) / float64(*rate))
	}
	pending.Wait()
}

func saturating(request func(int), took *latencies, isDone func(n int, elapsed time.Duration) bool) {
	began := time.Now()
	var next atomic.Int64
	var workers sync.WaitGroup
	for range *inFlight {
		workers.Go(func() {
			for n := int(next.Add(1) - 1); !isDone(n, time.Since(began)); n = int(next.Add(1) - 1) {
				took.time(request, n)
			}
		})
	}
	workers.Wait()
}

func connect() {
	config := clientv3.Config{Endpoints: strings.Split(*endpoints, ",")}
	if *certFile != "" {
		config.TLS = must(transport.TLSInfo{CertFile: *certFile, KeyFile: *keyFile, TrustedCAFile: *certFile}.ClientConfig())
	}
	client = must(clientv3.New(config))
	// Opens the connection to every member.
	for range 20 {
		must(client.Get(ctx, "none"))
	}
}

func main() {
	flag.Parse()
	random := make([]byte, 4<<20+*valueBytes)
	must(crand.Read(random))
	noise = string(random)
	connect()

	request, finish := map[string]func(int){"fill": fill, "get": get, "list": list, "put": put}[*load], func() {}
	if *load == "steady" {
		request, finish = prepareSteady()
	}
	if request == nil {
		log.Fatalf("unknown load %q", *load)
	}
	fmt.Println("ready")
	input := bufio.NewReader(os.Stdin)
	must(input.ReadString('\n'))

	if *load == "fill" {
		*requests = *keys
	}
	isDone := func(n int, elapsed time.Duration) bool {
		if *requests > 0 {
			return n >= *requests
		}
		return elapsed.Seconds() >= *seconds
	}
	var took latencies
	began := time.Now()
	if *rate > 0 {
		atRate(request, &took, isDone)
	} else {
		saturating(request, &took, isDone)
	}
	elapsed := time.Since(began).Seconds()
	finish()
	slices.Sort(took.all)
	count := len(took.all)
	result := map[string]any{
		"count":   count,
		"seconds": elapsed,
		"p50Us":   took.all[count/2],
		"p99Us":   took.all[count*99/100],
	}
	if *printsAll {
		result["latenciesUs"] = took.all
	}
	fmt.Printf("%s\n", must(json.Marshal(result)))
	must(io.Copy(io.Discard, input))
}
