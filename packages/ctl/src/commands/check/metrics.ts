import type { TlsOptions } from '@etcd-ts/client'
import { fetchPage } from '../../connection/http-page.ts'

const METRIC = /^process_resident_memory_bytes (\S+)$/m

/** Reads the member's resident memory from `/metrics`. Returns undefined if the metric is unavailable. */
export async function residentBytes(
  endpoint: string,
  tls: TlsOptions | undefined,
): Promise<number | undefined> {
  try {
    const { text } = await fetchPage(endpoint, tls, { path: '/metrics' })
    const bytes = Number(METRIC.exec(text)?.[1])
    return Number.isFinite(bytes) ? bytes : undefined
  } catch {
    return undefined // the caller reports the failure
  }
}
