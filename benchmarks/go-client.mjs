// The load generators that use etcd's Go client, in go-client/.
import { execFileSync } from 'node:child_process'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Go's installer does not add its directory to the PATH. */
export const goEnvironment = { ...process.env, PATH: `${process.env.PATH}${delimiter}/usr/local/go/bin` }

const pathOf = (name) => fileURLToPath(new URL(name, import.meta.url))

/**
 * @param name a directory in go-client/
 * @returns the path of the program, or undefined without Go or its modules
 */
export function buildGoClient(name) {
  const program = pathOf(`out/${name}`)
  try {
    const options = { cwd: pathOf('go-client'), env: goEnvironment, stdio: 'pipe' }
    execFileSync('go', ['build', '-o', program, `./${name}`], options)
    return program
  } catch (error) {
    process.stderr.write(
      `skipping the loads of the Go client, which could not be built: ${error.stderr ?? error.message}\n`,
    )
    return undefined
  }
}
