import {
  type DiscoveryConfig,
  type ServerConfig,
  parseServerArguments,
} from '../../../common/config/index.ts'

/** Parses a space-separated command line. */
export function configOf(line: string): ServerConfig {
  const words = line.split(' ').filter((word) => word !== '')
  const parsed = parseServerArguments(words, {}, () => {
    throw new Error('no files here')
  })
  if (parsed.kind !== 'run') throw new Error(parsed.stderr + JSON.stringify(parsed.notes.at(-1)))
  return parsed.config
}

/** No discovery. */
export const discoveryConfig: DiscoveryConfig = configOf('').discovery
