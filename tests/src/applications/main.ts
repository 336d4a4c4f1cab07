// `npm run test:applications`: other projects' programs use an etcd-ts member. docs/operations/systems.md lists them. They are not
// part of `npm test`, because they are large and Debian has no packages of them.
import './coredns.ts'
import './jetcd.ts'
import './seaweedfs.ts'
import './traefik.ts'
import './vault.ts'
