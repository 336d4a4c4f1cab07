import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import {
  GrpcClient,
  ServerProcess,
  findProgram,
  freeAfter,
  ourCtlCommand,
  skipWithout,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, enableAuth } from '../auth/users.ts'
import { runWell } from './run-tool.ts'

/** Runs a command in a pseudo-terminal, replies to each prompt, and prints the terminal's output. */
const TYPIST = `
import os, pty, sys
prompts = int(sys.argv[1])
answers = sys.argv[2:2 + 2 * prompts]
command = sys.argv[2 + 2 * prompts:]
child, terminal = pty.fork()
if child == 0:
    os.execvp(command[0], command)
shown = b''
def read():
    global shown
    try:
        shown += os.read(terminal, 1000)
        return True
    except OSError:
        return False
for prompt, answer in zip(answers[::2], answers[1::2]):
    while prompt.encode() not in shown and read():
        pass
    os.write(terminal, answer.encode())
while read():
    pass
sys.stdout.buffer.write(shown)
`

const python = findProgram('python3')
const skip = skipWithout(python, 'python3') ?? false

void test('a password that is typed at a terminal is not shown', { skip }, async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const command = [...ourCtlCommand(), `--endpoints=${endpoint}`, '--user=root', 'put', 'key', 'value']
  const typed = ['1', 'Password: ', 'secrex\x7ft\r']
  const { stdout } = spawnSync(python!, ['-c', TYPIST, ...typed, ...command], { encoding: 'utf8' })
  assert.equal(stdout, 'Password: \r\nOK\r\n')
})

void test('Ctrl-C at the prompt cancels the command, even if Enter arrives with it', { skip }, async (t) => {
  const { endpoint } = await ServerProcess.start(t)
  const command = [...ourCtlCommand(), `--endpoints=${endpoint}`, '--user=root', 'put', 'key', 'value']
  const typed = ['1', 'Password: ', 'secret\x03\r']
  const { stdout } = spawnSync(python!, ['-c', TYPIST, ...typed, ...command], { encoding: 'utf8' })
  assert.equal(stdout, 'Password: ')
  assert.equal(await runWell(ourCtlCommand(), `--endpoints=${endpoint}`, 'get', 'key'), '')
})

void test('a user of the command line may also ask for all members', async (t) => {
  const { endpoint } = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const grpc = new GrpcClient(endpoint)
  freeAfter(t, () => grpc.close())
  await enableAuth(grpc)
  const user = ['--user=root:root', `--endpoints=${endpoint}`]
  assert.match(await runWell(ourCtlCommand(), ...user, 'endpoint', 'status', '--cluster'), /, true, false, /)
})
