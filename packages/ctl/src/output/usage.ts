import { etcdts, quote, shellWord, textOf } from '@etcd-ts/api'
import { type Views, messageViews } from './display.ts'
import { fieldLine, headerFields } from './fields.ts'
import { hexBytes } from './pairs.ts'
import { humanSize } from './size.ts'
import { table } from './table.ts'
import { defaultStyle } from './style.ts'

/** Lays out rows whose last cell is a name. */
type Layout = (headings: readonly string[], rows: readonly (readonly string[])[]) => string

/** @param quotasMax how many limited prefixes the text lists */
export function usageViews(
  usage: etcdts.UsageResponse,
  { hex }: { readonly hex: boolean },
  quotasMax: number,
): Views {
  const { quotas } = usage
  return {
    ...messageViews(etcdts.UsageResponse, usage),
    simple: () => usageText(usage, columns, hex) + quotasText(quotas, columns, hex, quotasMax),
    table: () => usageText(usage, table, hex) + quotasText(quotas, table, hex, quotasMax),
    fields: () => usageFields(usage),
  }
}

function usageText(usage: etcdts.UsageResponse, layout: Layout, hex: boolean): string {
  const { total = etcdts.UsageRow.create(), prefixes, keys, prefixesOmitted, keysOmitted } = usage
  const cellsOf = (row: etcdts.UsageRow): string[] => [
    humanSize(row.liveBytes),
    usage.historyUnknown ? 'unknown' : humanSize(row.historyBytes),
    row === total ? '(total)' : nameOf(row, hex, layout === table),
  ]
  const prefixRows = [total, ...prefixes].map((row) => [String(row.keys), ...cellsOf(row)])
  let text = layout(['keys', 'live', 'history', 'prefix'], prefixRows)
  if (prefixesOmitted > 0) text += `Smaller prefixes not shown: ${prefixesOmitted} (see --limit)\n`
  if (keys.length > 0) {
    text += `\n${layout(['live', 'history', 'largest keys'], keys.map(cellsOf))}`
    if (keysOmitted > 0) text += `Smaller keys not shown: ${keysOmitted} (see --largest)\n`
  }
  if (usage.restricted) text += '\nOnly the keys that this user may read are counted.\n'
  if (usage.historyUnknown) text += '\nThis server does not report the size of its history.\n'
  return text
}

function quotasText(
  quotas: readonly etcdts.PrefixQuota[],
  layout: Layout,
  hex: boolean,
  countMax: number,
): string {
  if (quotas.length === 0) return ''
  const rows = quotas
    .slice(0, countMax)
    .map(({ prefix, usedBytes, limitBytes, isShared }) => [
      humanSize(usedBytes),
      humanSize(limitBytes),
      `${Math.round((100 * usedBytes) / limitBytes)}%`,
      (hex ? textOf(hexBytes(prefix)) : pastable(prefix, layout === table)) + (isShared ? ' (shared)' : ''),
    ])
  let text = `\n${layout(['used', 'limit', 'use%', 'limited prefix'], rows)}`
  if (quotas.length > countMax)
    text += `Emptier prefixes not shown: ${quotas.length - countMax} (see --limit)\n`
  return `${text}New keys must fit into 80% of a limit.\n`
}

function nameOf({ name, nameTruncated, keys }: etcdts.UsageRow, hex: boolean, wraps: boolean): string {
  const text = hex ? textOf(hexBytes(name)) : pastable(name, wraps)
  return text + (nameTruncated ? '...' : '') + (keys === 0 ? ' (deleted)' : '')
}

/** A name as a shell word, without control characters. @param wraps whether the layout breaks lines at spaces */
function pastable(name: Uint8Array, wraps: boolean): string {
  // No argument can have a NUL byte, and a shell would cut `$'a\x00b'` down to a prefix of other keys.
  if (name.includes(0)) return `${shellWord(quote(name).slice(1, -1))} (escaped)`
  const text = textOf(name)
  if (/^[\p{L}\p{N}_:./-]+$/u.test(text)) return text
  const word = shellWord(text)
  if (!wraps || !word.includes(' ')) return word
  return (word.startsWith('$') ? word : `$'${text.replace(/['\\]/g, '\\$&')}'`).replaceAll(' ', '\\x20')
}

const columns: Layout = (headings, rows) => {
  const lines = [headings.map((heading) => heading.toUpperCase()), ...rows]
  const widths = headings.slice(0, -1).map((_, i) => Math.max(...lines.map((cells) => cells[i]!.length)))
  return lines
    .map((cells) => `${cells.map((cell, i) => cell.padStart(widths[i] ?? 0)).join('  ')}\n`)
    .join('')
}

function usageFields(usage: etcdts.UsageResponse): string {
  const { total = etcdts.UsageRow.create(), historyUnknown } = usage
  const rowFields = (label: string, row: etcdts.UsageRow): string =>
    `\n${fieldLine(label, row.name)}` +
    (row.nameTruncated ? fieldLine('NameTruncated', true) : '') +
    fieldLine('Keys', row.keys) +
    fieldLine('LiveBytes', row.liveBytes) +
    (historyUnknown ? '' : fieldLine('HistoryBytes', row.historyBytes))
  const quotaFields = ({ prefix, usedBytes, limitBytes, isShared }: etcdts.PrefixQuota): string =>
    `\n${fieldLine('LimitedPrefix', prefix)}` +
    (isShared ? fieldLine('IsShared', true) : '') +
    fieldLine('UsedBytes', usedBytes) +
    fieldLine('LimitBytes', limitBytes)
  return (
    headerFields(usage.header, defaultStyle) +
    fieldLine('PrefixesOmitted', usage.prefixesOmitted) +
    fieldLine('KeysOmitted', usage.keysOmitted) +
    fieldLine('Restricted', usage.restricted) +
    fieldLine('HistoryUnknown', historyUnknown) +
    rowFields('Total', total) +
    usage.prefixes.map((row) => rowFields('Prefix', row)).join('') +
    usage.keys.map((row) => rowFields('Key', row)).join('') +
    usage.quotas.map(quotaFields).join('')
  )
}
