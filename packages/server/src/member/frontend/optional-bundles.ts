import { messageOf } from '@etcd-ts/platform'
import type { ServerConfig } from '../../common/config/index.ts'
import type { MemberPorts } from '../member-ports.ts'
import type { TracingPorts } from '../../api/tracing/tracing.ts'

/** Loads the code for tracing and profiling, if they are enabled. A member starts without one that fails. */
export async function loadOptionalBundles(
  { tracing, enablePprof }: ServerConfig,
  ports: TracingPorts,
): Promise<Pick<MemberPorts, 'tracing' | 'profiler'>> {
  const warn =
    (feature: string) =>
    (error: unknown): undefined => {
      ports.logger.warn(`cannot enable ${feature}`, { error: messageOf(error) })
    }
  return {
    tracing:
      tracing &&
      (await import('../../api/tracing/tracing.ts')
        .then(({ Tracing }) => new Tracing(tracing, ports))
        .catch(warn('distributed tracing'))),
    profiler: enablePprof ? await import('../../api/profiles/profiler.ts').catch(warn('pprof')) : undefined,
  }
}
