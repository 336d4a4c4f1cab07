import { nearestName, type Note } from './diagnostics.ts'

/** The paths of Bitnami's image, which only its scripts use. They resemble variables that would move a member's files. */
const IMAGE_PATH = /^ETCD_(?:(?:BASE|BIN|CONF|TMP)_DIR|PID_FILE)$/

/**
 * The log fields that say what to set instead of an unrecognized variable. For those of Bitnami's image, the nearest
 * name often means something else.
 */
export function hintFor(variable: string, known: readonly string[]): Note['fields'] {
  // As in etcd, an empty variable of a known flag is also unrecognized.
  if (known.includes(variable) || IMAGE_PATH.test(variable)) return {}
  const stem = variable.replace(/_FILE$/, '')
  if (known.includes(stem))
    return { advice: `use ${stem}, which takes the setting itself, and not a file that contains it` }
  // The image writes these into a configuration file, in which CLIENT_ selects the section of the client TLS settings.
  const meant = variable.startsWith('CFG_', 'ETCD_'.length)
    ? ['CFG_CLIENT_', 'CFG_'].map((part) => variable.replace(part, '')).find((name) => known.includes(name))
    : nearestName(variable, known)
  return meant === undefined ? {} : { 'did-you-mean': meant }
}
