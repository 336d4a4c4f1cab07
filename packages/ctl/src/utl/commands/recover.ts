import {
  type RecoveryPlan,
  type Survey,
  compareData,
  dataPaths,
  parseUrlList,
  planRecovery,
  recoverCluster,
  surveyDirectory,
} from '@etcd-ts/data-dir'
import type { Command, Invocation } from '../../cli/command.ts'
import { loggerOf } from '../../connection/logger.ts'
import { type NewCluster, displayRecovery } from '../../files/recovery-report.ts'
import { waitUntilStopped } from '../../files/wait-until-stopped.ts'
import { formatOf } from '../../output/display.ts'
import { badArguments } from '../../process/exit.ts'

export const recover: Command = {
  name: 'recover',
  use: 'recover <data directory>... [options]',
  argumentsMax: Infinity,
  short: 'Recovers from quorum loss by creating a new cluster from the surviving data directories',
  notes:
    'Inspects the data directories of the stopped members and prints a recovery plan. With --yes, also creates the new\n' +
    'data directory. The original directories are not modified.',
  flags: [
    { name: 'data-dir', type: 'string', default: 'recovered.etcd', usage: 'data directory to create' },
    {
      name: 'wal-dir',
      type: 'strings',
      usage: 'WAL directories of the members, if separate: one per data directory, in the same order',
    },
    {
      name: 'initial-advertise-peer-urls',
      type: 'string',
      usage: 'peer URLs of the recovered member (default: its previous ones)',
    },
    { name: 'yes', type: 'bool', usage: 'create the data directory instead of only printing the plan' },
  ],
  run,
}

async function run({ args, flags, io }: Invocation): Promise<void> {
  if (args.length === 0) throw badArguments('recover requires at least one data directory')
  const format = formatOf(flags)
  const walDirs = flags.texts('wal-dir')
  if (walDirs.length > 0 && walDirs.length !== args.length) {
    throw badArguments(`--wal-dir names ${walDirs.length} directories for ${args.length} members`)
  }
  await waitUntilStopped(flags, ...args)
  const found: Survey[] = []
  for (const [i, dataDir] of args.entries()) found.push(await surveyDirectory(dataPaths(dataDir, walDirs[i])))
  const surveys = await compareData(found)
  const plan = planRecovery(surveys)
  const cluster = clusterOf(plan, flags.text('data-dir'), flags.text('initial-advertise-peer-urls'))
  displayRecovery(io, format, { surveys, plan, cluster })
  const isHumanReadable = format === 'simple' || format === 'table'
  if (!flags.bool('yes')) {
    if (isHumanReadable) io.out('\nAdd --yes to perform step 1.\n')
    return
  }
  // Imported lazily, because the server takes longer to load than all of etcdutl.
  const { applyLog } = await import('@etcd-ts/server')
  await recoverCluster({ ...cluster, plan, applyLog, logger: loggerOf(io) })
  if (isHumanReadable) io.out('\nStep 1 is done.\n')
}

function clusterOf({ survivor, members }: RecoveryPlan, dataDir: string, urls: string): NewCluster {
  const given = urls === '' ? [] : parseUrlList(urls).map(({ text }) => text)
  // The recovered state may be placed on another member's host.
  const place = members.find((member) => member.peerUrls.some((url) => given.includes(url))) ?? survivor
  return {
    dataDir,
    name: place?.name || 'default',
    peerUrls: given.length > 0 ? given : (place?.peerUrls ?? ['http://localhost:2380']),
    clientUrls: place?.clientUrls ?? [],
    others: members.filter((member) => member !== place),
  }
}
