/** Runs commands under a seccomp filter, which libseccomp compiles as it does for systemd. */
import { findProgram, skipWithout } from '@etcd-ts/testkit'

/** libseccomp's actions. */
export const ALLOW = 0x7fff_0000
export const KILL = 0x8000_0000
export const failWith = (errno: number): number => 0x5_0000 + errno

export interface Rule {
  /** A system call that this architecture or libseccomp lacks is ignored. */
  readonly call: string
  readonly action: number
  /** Restricts the rule to calls in which `argument[index] & mask` equals `value`. */
  readonly when?: readonly [index: number, mask: number, value: number]
}

const LAUNCHER = `
import ctypes, json, os, resource, struct, sys
MASKED_EQUAL = 7
library = ctypes.CDLL('libseccomp.so.2')
library.seccomp_init.restype = ctypes.c_void_p
otherwise, rules = json.loads(sys.argv[1])
context = ctypes.c_void_p(library.seccomp_init(otherwise))
for rule in rules:
    number = library.seccomp_syscall_resolve_name(rule['call'].encode())
    if number < 0: continue
    index, mask, value = rule.get('when', (0, 0, 0))
    condition = struct.pack('IIQQ', index, MASKED_EQUAL, mask, value)
    assert library.seccomp_rule_add_array(context, rule['action'], number, int('when' in rule), condition) == 0
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
assert library.seccomp_load(context) == 0
os.execvp(sys.argv[2], sys.argv[2:])
`

/** The `skip` option of a test that uses `filtered`. systemd brings libseccomp with it. */
export const skipWithoutSeccomp =
  process.platform !== 'linux'
    ? 'needs Linux'
    : (skipWithout(findProgram('python3'), 'python3') ??
      skipWithout(findProgram('systemd-analyze'), 'systemd') ??
      false)

/** @param otherwise the action for the calls that match no rule */
export function filtered(command: readonly string[], rules: readonly Rule[], otherwise = ALLOW): string[] {
  return ['python3', '-c', LAUNCHER, JSON.stringify([otherwise, rules]), ...command]
}
