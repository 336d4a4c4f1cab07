# Three members in three containers:
#
#   docker compose up --build
#   docker compose exec etcd-node1 etcdctl endpoint status --cluster -w table
#
# Only the host reaches them, at localhost:2379, localhost:22379 and localhost:32379: they have no authentication, and Docker
# publishes ports ahead of the host's firewall. The names that they advertise resolve only in the containers.
x-member: &member # Without `image`: services that are built at the same time under one name can collide.
  build: .
  restart: unless-stopped

services:
  etcd-node1:
    <<: *member
    command: etcd -name etcd1 -advertise-client-urls http://etcd-node1:2379 -listen-client-urls http://0.0.0.0:2379 -listen-peer-urls http://0.0.0.0:2380 -initial-cluster-token etcd-cluster -initial-cluster "etcd1=http://etcd-node1:2380,etcd2=http://etcd-node2:2380,etcd3=http://etcd-node3:2380" -initial-cluster-state new
    hostname: etcd-node1
    ports: ['127.0.0.1:2379:2379']
    volumes: ['etcd1:/var/lib/etcd']

  etcd-node2:
    <<: *member
    command: etcd -name etcd2 -advertise-client-urls http://etcd-node2:2379 -listen-client-urls http://0.0.0.0:2379 -listen-peer-urls http://0.0.0.0:2380 -initial-cluster-token etcd-cluster -initial-cluster "etcd1=http://etcd-node1:2380,etcd2=http://etcd-node2:2380,etcd3=http://etcd-node3:2380" -initial-cluster-state new
    hostname: etcd-node2
    ports: ['127.0.0.1:22379:2379']
    volumes: ['etcd2:/var/lib/etcd']

  etcd-node3:
    <<: *member
    command: etcd -name etcd3 -advertise-client-urls http://etcd-node3:2379 -listen-client-urls http://0.0.0.0:2379 -listen-peer-urls http://0.0.0.0:2380 -initial-cluster-token etcd-cluster -initial-cluster "etcd1=http://etcd-node1:2380,etcd2=http://etcd-node2:2380,etcd3=http://etcd-node3:2380" -initial-cluster-state new
    hostname: etcd-node3
    ports: ['127.0.0.1:32379:2379']
    volumes: ['etcd3:/var/lib/etcd']

volumes:
  etcd1:
  etcd2:
  etcd3:
