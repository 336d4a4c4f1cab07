/** A Debian machine under QEMU's software emulation. Its only links to the outside are the forwarded ports. */
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { OutputLog, type Scope, freeAfter, makeTempDir, repositoryRoot, reservePort } from '@etcd-ts/testkit'
import { blocks } from '../deployment/operations-blocks.ts'

/** Emulation is slow, and more so on a busy machine. */
export const WAIT_MS = 900_000
export const HOST_ADDRESS = '10.0.2.100'
const SHELL_PORT = 23

export interface GuestOptions {
  /** A directory, of which the guest gets a read-only copy at /mnt. Commands start there. */
  readonly files: string
  /** The TCP ports to forward from the host's loopback address. */
  readonly ports: readonly number[]
  /** The ports of the test's own servers on the host's loopback address, which the guest reaches at `HOST_ADDRESS`. */
  readonly hostPorts?: readonly number[]
  readonly cpus: number
  readonly memoryMib: number
  /** While the guest is busy, its clock advances by 2 ns per instruction, so its timeouts hold however slow the host is. */
  readonly hasVirtualClock?: boolean
}

export class Guest {
  /** The host's port for each forwarded one. */
  readonly ports: ReadonlyMap<number, number>
  readonly #args: readonly string[]
  #qemu: ChildProcess | undefined
  #exited: Promise<unknown> = Promise.resolve()

  private constructor(args: readonly string[], ports: ReadonlyMap<number, number>) {
    this.#args = args
    this.ports = ports
  }

  static async start(scope: Scope, options: GuestOptions): Promise<Guest> {
    const [base, directory] = [baseImage(), makeTempDir(scope)]
    execFileSync('cp', ['--sparse=always', join(base, 'root.img'), directory])
    execFileSync('mkfs.ext4', ['-qF', '-d', options.files, join(directory, 'files.img'), '4G'])
    const ports = new Map<number, number>()
    for (const port of [SHELL_PORT, ...options.ports]) ports.set(port, await reservePort(scope))
    const forwards = [...ports].map(([inner, outer]) => `hostfwd=tcp:127.0.0.1:${outer}-:${inner}`)
    for (const port of options.hostPorts ?? [])
      forwards.push(`guestfwd=tcp:${HOST_ADDRESS}:${port}-cmd:socat - TCP:127.0.0.1:${port}`)
    const args = [
      ['-nodefaults', '-no-reboot', '-display', 'none', '-serial', 'stdio'],
      ['-accel', 'tcg', '-cpu', 'Westmere', '-smp', `${options.cpus}`, '-m', `${options.memoryMib}`],
      options.hasVirtualClock ? ['-icount', 'shift=1'] : [],
      ['-kernel', join(base, 'vmlinuz')],
      [
        '-append',
        'root=/dev/nvme0n1 rootwait rw console=ttyS0 loglevel=3 mitigations=off no_timer_check panic=-1',
      ],
      ['-nic', `user,model=virtio-net-pci,restrict=on,${forwards.join()}`],
      ['-device', 'nvme,serial=disk'],
      ...['root', 'files'].flatMap((id) => [
        ['-drive', `id=${id},file=${join(directory, `${id}.img`)},format=raw,if=none`],
        ['-device', `nvme-ns,drive=${id}`],
      ]),
    ]
    const guest = new Guest(args.flat(), ports)
    freeAfter(scope, () => guest.kill())
    await guest.boot()
    return guest
  }

  /** Resolves once commands can run. Other units may still be starting. */
  async boot(): Promise<void> {
    const qemu = (this.#qemu = spawn('qemu-system-x86_64', this.#args, {
      stdio: ['pipe', 'pipe', 'inherit'],
    }))
    this.#exited = once(qemu, 'exit')
    const log = new OutputLog()
    log.follow(qemu.stdout)
    await log.waitFor(/Reached target.*Basic System/, { timeoutMs: WAIT_MS })
  }

  async reboot(): Promise<void> {
    await this.run('systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot')
    await this.#exited
    await this.boot()
  }

  /** Cuts the power: what the guest has not written to its disk is lost. */
  async kill(): Promise<void> {
    this.#qemu?.kill('SIGKILL')
    await this.#exited
  }

  /** Runs a Bash script as root. @returns its output and errors, trimmed @throws if one of its commands fails */
  async run(script: string): Promise<string> {
    const socket = connect({
      host: '127.0.0.1',
      port: this.ports.get(SHELL_PORT)!,
      signal: AbortSignal.timeout(WAIT_MS),
    })
    socket.write(
      `bash -e -o pipefail -c '${script.replaceAll("'", "'\\''")}' </dev/null; echo "exit $?"; exit\n`,
    )
    const output = await text(socket)
    assert.ok(output.endsWith('exit 0\n'), `${script}\n${output}`)
    return output.slice(0, -'exit 0\n'.length).trim()
  }
}

/** The commands of a block in docs/operations, by `Block.name`. */
export function manual(name: string): string {
  return blocks.find((block) => block.name === name)?.text ?? assert.fail(`the manual has no block "${name}"`)
}

function baseImage(): string {
  const script = join(repositoryRoot, 'tests', 'vm', 'make-guest.sh')
  const digest = createHash('sha256').update(readFileSync(script)).digest('hex').slice(0, 8)
  const path = join(homedir(), '.cache', 'etcd-ts', `guest-${digest}`)
  if (!existsSync(path)) execFileSync('sh', [script, path], { stdio: 'inherit' })
  return path
}
