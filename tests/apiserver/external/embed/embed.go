// Package embed takes the place of etcd's package of that name, with the part of its API that Kubernetes' tests use.
// It starts the program in APISERVER_TEST_ETCD, so that those tests run unchanged against any server.
package embed

import (
	"bufio"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
)

// Config has only the settings that reach the program, apart from the logger. A test that needs another does not compile.
type Config struct {
	Name, Dir, InitialCluster             string
	ListenPeerUrls, AdvertisePeerUrls     []url.URL
	ListenClientUrls, AdvertiseClientUrls []url.URL
	ClientTLSInfo                         transport.TLSInfo
	UnsafeNoFsync                         bool
	QuotaBackendBytes                     int64
	WatchProgressNotifyInterval           time.Duration
	ZapLoggerBuilder                      any
}

func NewConfig() *Config                 { return &Config{Name: "default"} }
func NewZapLoggerBuilder(logger any) any { return logger }

func (c *Config) InitialClusterFromName(name string) string {
	return name + "=" + c.AdvertisePeerUrls[0].String()
}

func (c *Config) flags() (flags []string) {
	for name, value := range map[string]any{
		"name":                           c.Name,
		"data-dir":                       c.Dir,
		"initial-cluster":                c.InitialCluster,
		"listen-peer-urls":               &c.ListenPeerUrls[0],
		"initial-advertise-peer-urls":    &c.AdvertisePeerUrls[0],
		"listen-client-urls":             &c.ListenClientUrls[0],
		"advertise-client-urls":          &c.AdvertiseClientUrls[0],
		"cert-file":                      c.ClientTLSInfo.CertFile,
		"key-file":                       c.ClientTLSInfo.KeyFile,
		"trusted-ca-file":                c.ClientTLSInfo.TrustedCAFile,
		"unsafe-no-fsync":                c.UnsafeNoFsync,
		"quota-backend-bytes":            c.QuotaBackendBytes,
		"watch-progress-notify-interval": c.WatchProgressNotifyInterval,
	} {
		flags = append(flags, fmt.Sprintf("--%s=%v", name, value))
	}
	return flags
}

// Etcd is a running program. It also stands for the server and the cluster of the embedded etcd.
type Etcd struct {
	Server  *Etcd
	config  *Config
	command *exec.Cmd
}

// StartEtcd returns once the program is ready, or with its log if it exits before.
func StartEtcd(config *Config) (*Etcd, error) {
	e := &Etcd{config: config, command: exec.Command(os.Getenv("APISERVER_TEST_ETCD"), config.flags()...)}
	e.Server = e
	stderr, err := e.command.StderrPipe()
	if err == nil {
		err = e.command.Start()
	}
	if err != nil {
		return nil, err
	}
	var log strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(stderr, &log)); lines.Scan(); {
		if strings.Contains(lines.Text(), "ready to serve client requests") {
			go io.Copy(io.Discard, stderr)
			return e, nil
		}
	}
	e.Close()
	return nil, fmt.Errorf("the server did not become ready:\n%s", &log)
}

func (e *Etcd) Close() {
	e.command.Process.Kill()
	e.command.Wait()
}

func (e *Etcd) Stop()                        { e.Close() }
func (e *Etcd) ReadyNotify() <-chan struct{} { return closed[struct{}]() }
func (e *Etcd) Err() <-chan error            { return closed[error]() }
func (e *Etcd) Cluster() *Etcd               { return e }
func (e *Etcd) ClientURLs() []string         { return []string{e.config.AdvertiseClientUrls[0].String()} }

func closed[T any]() <-chan T {
	channel := make(chan T)
	close(channel)
	return channel
}
