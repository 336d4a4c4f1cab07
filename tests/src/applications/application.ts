// What the tests of applications share.
import { spawn } from 'node:child_process'
import { Etcd } from '@etcd-ts/client'
import { type Scope, ServerProcess, eventually, findProgram, freeAfter } from '@etcd-ts/testkit'
import { HostProgram } from '../deployment/three-hosts.ts'

export const WAIT_MS = 120_000

/** The `skip` option of a test that needs `program`, which is in conda-forge's package `name`. */
export const skipWithoutPackage = (program: string, name: string = program): string | false =>
  findProgram(program) === undefined &&
  `run \`micromamba create -p DIRECTORY -c conda-forge ${name}\`, and add DIRECTORY/bin to PATH`

export async function startMember(scope: Scope): Promise<{ member: ServerProcess; etcd: Etcd }> {
  const member = await ServerProcess.start(scope)
  const etcd = new Etcd(member.endpoint)
  freeAfter(scope, () => etcd.close())
  return { member, etcd }
}

/** Starts a program with `directory` as its working and home directory, so that it reads none of the user's settings. */
export function startIn(
  scope: Scope,
  directory: string,
  [name, ...words]: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): HostProgram {
  const env = { PATH: process.env['PATH'], HOME: directory, ...variables }
  const program = new HostProgram(spawn(name!, words, { cwd: directory, env }))
  freeAfter(scope, () => program.kill())
  return program
}

/** Repeats a request until it is responded to with `status`. @returns the response's body */
export function untilStatus(status: number, url: string, init: RequestInit = {}): Promise<string> {
  return eventually(`status ${status} from ${url}`, WAIT_MS, async () => {
    const response = await fetch(url, init).catch(() => undefined) // the program may not listen yet
    const body = await response?.text()
    return response?.status === status ? body : undefined
  })
}
