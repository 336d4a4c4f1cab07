import { isDeepStrictEqual } from 'node:util'
import { ConfigError } from './diagnostics.ts'
import { flagTable, type FlagName, type KnownFlag } from './flag-table.ts'
import { defaultValue, readFlagValue, type FlagRow, type FlagValue, type ValueOf } from './flag-types.ts'

export type KnownRow = FlagRow & { readonly name: FlagName }

type RowOf<Name extends FlagName> = Extract<KnownFlag, { name: Name }>

const rowsByName = new Map<string, KnownRow>(flagTable.map((row) => [row.name, row]))

const olderNames = flagTable.filter(({ oldNameOf }) => oldNameOf !== undefined)

export function flagRow(name: string): KnownRow | undefined {
  return rowsByName.get(name)
}

export class FlagValues {
  readonly #given = new Map<FlagName, FlagValue>()

  /** As in etcd, an empty URL list marks the flag as set but keeps its value. @throws see `readFlagValue` */
  setText(row: KnownRow, text: string): void {
    const value = row.kind === 'urls' && text === '' ? this.get(row.name) : readFlagValue(row, text)
    this.#given.set(row.name, value)
  }

  setValue(row: KnownRow, value: FlagValue): void {
    this.#given.set(row.name, value)
  }

  isGiven(name: FlagName): boolean {
    return this.#given.has(name)
  }

  /** Whether `text` is a valid spelling of the flag's value. */
  equals(row: KnownRow, text: string): boolean {
    if (row.kind === 'urls' && text === '') return this.isDefault(row.name)
    try {
      return isDeepStrictEqual(readFlagValue(row, text), this.get(row.name))
    } catch (error) {
      if (error instanceof ConfigError) return false
      throw error
    }
  }

  /** Also true if the flag was set explicitly to its default. */
  isDefault(name: FlagName): boolean {
    return isDeepStrictEqual(this.get(name), defaultOf(name))
  }

  /** Looks up the flag, then its older names, then its default. */
  get<Name extends FlagName>(name: Name): ValueOf<RowOf<Name>> {
    // The cast is safe: every stored value has the type of its row's kind.
    return this.#find(name) as ValueOf<RowOf<Name>>
  }

  #find(name: FlagName): FlagValue {
    const given = this.#given.get(name)
    if (given !== undefined) return given
    for (const older of olderNames) {
      const value = older.oldNameOf === name ? this.#given.get(older.name) : undefined
      if (value !== undefined) return value
    }
    return defaultOf(name)
  }
}

const defaults = new Map<FlagName, FlagValue>()

function defaultOf(name: FlagName): FlagValue {
  let value = defaults.get(name)
  if (value === undefined) {
    const row = rowsByName.get(name)
    if (row === undefined) throw new TypeError(`no flag ${name}`)
    value = defaultValue(row)
    defaults.set(name, value)
  }
  return value
}
