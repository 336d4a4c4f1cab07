/** In Bitnami's image, `ETCD_ROOT_PASSWORD` enables authentication. Here it stands for `--require-auth` with that password. */
import { PASSWORD_BYTES_MAX } from '@etcd-ts/auth'
import type { ReadFile } from './default-host.ts'
import { ConfigError, type Note, note, systemErrorText } from './diagnostics.ts'
import {
  type Environment,
  ROOT_PASSWORD_FILE_VARIABLE,
  ROOT_PASSWORD_VARIABLE,
  withoutWrapping,
} from './environment.ts'
import { type FlagValues, flagRow } from './flag-values.ts'
import { meansRootPassword } from './meant-flag.ts'

interface RootPassword {
  readonly variable: string
  readonly password: string
}

/** Call it once the other variables have been applied to `values`. @throws ConfigError if a setting contradicts it */
export function applyRootPassword(values: FlagValues, env: Environment, readFile: ReadFile): Note[] {
  const given = readRootPassword(env, readFile)
  if (given === undefined) {
    checkSpelling(values, env)
    return []
  }
  const { variable, password } = given
  if (values.isGiven('require-auth') && !values.get('require-auth'))
    throw new ConfigError(
      `${variable} enables authentication, but --require-auth or ETCD_REQUIRE_AUTH is false; remove one of them`,
    )
  if (![password, ''].includes(values.get('join-password')))
    throw new ConfigError(
      `${variable} and --join-password or ETCD_JOIN_PASSWORD give different passwords; remove one of them`,
    )
  values.setValue(flagRow('require-auth')!, true)
  values.setValue(flagRow('join-password')!, password)
  const message =
    "requiring authentication; if it is disabled, this sets root's password and enables it for the whole cluster"
  return [
    note('warn', message, {
      'variable-name': variable,
      'to-undo': 'restart without the variable, and run "etcdctl --user root auth disable"',
    }),
  ]
}

/** Like every variable, it has no effect beside a configuration file. @throws ConfigError unless the file says the same */
export function checkRootPasswordBesideFile(
  path: string,
  file: FlagValues,
  env: Environment,
  readFile: ReadFile,
): void {
  const given = readRootPassword(env, readFile)
  if (given === undefined) return checkSpelling(file, env)
  if (file.get('require-auth') && file.get('join-password') === given.password) return
  throw new ConfigError(
    `${given.variable} would enable authentication, but is ignored beside a configuration file; ` +
      `set require-auth to true and join-password to that password in ${path}, or unset ${given.variable}`,
  )
}

function readRootPassword(env: Environment, readFile: ReadFile): RootPassword | undefined {
  const [direct, path] = [env[ROOT_PASSWORD_VARIABLE], env[ROOT_PASSWORD_FILE_VARIABLE]]
  const variable = path ? ROOT_PASSWORD_FILE_VARIABLE : ROOT_PASSWORD_VARIABLE
  const password = path ? readPasswordFile(path, readFile) : direct
  if (!password) return undefined
  if (direct && direct !== password)
    throw new ConfigError(
      `${ROOT_PASSWORD_VARIABLE} and ${variable} give different passwords; unset one of them`,
    )
  // Once it is stored, nobody would know the password.
  if (password !== withoutWrapping(password))
    throw new ConfigError(
      `the password of ${variable} has quotes, spaces or a line ending around it; remove them`,
    )
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
    throw new ConfigError(`${variable} needs a password of at most ${PASSWORD_BYTES_MAX} bytes`)
  return { variable, password }
}

/** The errors omit the path, in case it is the password itself. */
function readPasswordFile(path: string, readFile: ReadFile): string {
  const advice = `${ROOT_PASSWORD_FILE_VARIABLE} must name a file that contains root's password`
  let password: string
  try {
    password = readFile(path).replace(/(?:\r?\n)+$/, '')
  } catch (error) {
    throw new ConfigError(`${advice}: ${systemErrorText(error)}`, { cause: error })
  }
  if (password === '') throw new ConfigError(`${advice}: the file is empty`)
  return password
}

function checkSpelling(values: FlagValues, env: Environment): void {
  const variable = Object.keys(env).find(
    (name) => name.startsWith('ETCD_') && meansRootPassword(name) && env[name],
  )
  if (variable === undefined || values.get('require-auth')) return
  throw new ConfigError(
    `${variable} would enable authentication, but is not a variable of etcd; ` +
      `set ${ROOT_PASSWORD_VARIABLE} instead, or unset ${variable}`,
  )
}
