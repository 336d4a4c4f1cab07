// The etcdctl of etcd 3.7, which tests compare with: .ci/run builds it.
package main

import "go.etcd.io/etcd/etcdctl/v3/ctlv3"

func main() {
	ctlv3.MustStart()
}
