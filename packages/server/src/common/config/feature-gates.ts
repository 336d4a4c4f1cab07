import { parseBool } from '@etcd-ts/api'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from './diagnostics.ts'

/** The gates that `--feature-gates` accepts, with their defaults. */
const defaults = {
  StopGRPCServiceOnDefrag: false,
  TxnModeWriteWithSharedBuffer: true,
  InitialCorruptCheck: false,
  CompactHashCheck: false,
  LeaseCheckpoint: false,
  LeaseCheckpointPersist: false,
  SetMemberLocalAddr: false,
  FastLeaseKeepAlive: true,
  PriorityRequest: false,
}
/** All other gates are alpha. */
const beta: ReadonlySet<string> = new Set(['TxnModeWriteWithSharedBuffer', 'FastLeaseKeepAlive'])

export type FeatureName = keyof typeof defaults
export type Features = Readonly<Record<FeatureName, boolean>>
/** The gates that were set explicitly. */
export type FeatureGates = Readonly<Partial<Record<FeatureName, boolean>>>

const featureNames = Object.keys(defaults).filter((name) => isFeature(name))

export function isFeature(name: string): name is FeatureName {
  return Object.hasOwn(defaults, name)
}

export function describeFeatures(features: Features): { name: string; stage: string; isEnabled: boolean }[] {
  return featureNames.map((name) => ({
    name,
    stage: beta.has(name) ? 'BETA' : 'ALPHA',
    isEnabled: features[name],
  }))
}

export function resolveFeatures(requested: FeatureGates): Features {
  const features: Record<FeatureName, boolean> = { ...defaults }
  for (const name of featureNames) features[name] = requested[name] ?? defaults[name]
  return features
}

/** Parses `NAME=true,NAME=false`. `AllAlpha` and `AllBeta` set the gates of a stage that are not listed by name. */
export function parseFeatureGates(list: string): FeatureGates {
  const named: Partial<Record<FeatureName, boolean>> = {}
  const staged: Partial<Record<FeatureName, boolean>> = {}
  for (const entry of list.split(',').filter((text) => text !== '')) {
    const [name, value] = readEntry(entry)
    if (name === 'AllAlpha' || name === 'AllBeta') {
      for (const feature of featureNames)
        if (beta.has(feature) === (name === 'AllBeta')) staged[feature] = value
    } else if (isFeature(name)) {
      named[name] = value
    } else {
      throw new ConfigError(`unrecognized feature gate: ${name}`)
    }
  }
  return { ...staged, ...named }
}

function readEntry(entry: string): readonly [string, boolean] {
  const at = entry.indexOf('=')
  const name = (at < 0 ? entry : entry.slice(0, at)).trim()
  if (at < 0) throw new ConfigError(`missing bool value for ${name}`)
  const text = entry.slice(at + 1).trim()
  try {
    return [name, parseBool(text)]
  } catch (error) {
    throw new ConfigError(`invalid value of ${name}=${text}, err: ${messageOf(error)}`, { cause: error })
  }
}
