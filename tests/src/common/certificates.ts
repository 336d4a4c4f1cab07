// Self-signed test certificates.
import { join } from 'node:path'
import { repositoryRoot } from '@etcd-ts/testkit'

function filesOf(name: string): { readonly certFile: string; readonly keyFile: string } {
  const path = join(repositoryRoot, 'packages', 'server', 'testdata', name)
  return { certFile: `${path}.crt`, keyFile: `${path}.key` }
}

/** For `localhost` and 127.0.0.1, with the common name `localhost`. */
export const localhost = filesOf('localhost')

/** For clients, without a common name. */
export const nameless = filesOf('nameless')
