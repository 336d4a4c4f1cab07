import { API_VERSION, COMPAT_VERSION } from '@etcd-ts/api'
import type { Command } from '../cli/command.ts'

export const version: Command = {
  name: 'version',
  use: 'version',
  argumentsMax: Infinity,
  short: 'Prints the versions of etcdctl and its API',
  run: ({ io }) => {
    io.out(`etcdctl version: ${COMPAT_VERSION}\nAPI version: ${API_VERSION}\n`)
    return Promise.resolve()
  },
}
