// A continuous backup while only part of a deployment has been upgraded from the build that ETCD_TS_PREVIOUS names.
import { join } from 'node:path'
import { test } from 'node:test'
import { ServerProcess, eventually, makeTempDir, ourCtlCommand, tier } from '@etcd-ts/testkit'
import { previous } from '../common/mixed-programs.ts'
import { startProxy } from '../common/proxies.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'

void test(
  'a backup says that a proxy of the previous release passes on no v2 changes',
  { skip: previous === undefined && 'ETCD_TS_PREVIOUS is not set', ...tier('long') },
  async (t) => {
    const { endpoint, clientUrl } = await ServerProcess.start(t)
    await fetch(`${clientUrl}/v2/keys/color?value=blue`, { method: 'PUT' })
    const { address } = await startProxy(t, previous!, ['grpc-proxy', 'start', `--endpoints=${endpoint}`])
    const backup = new RunningCtl(
      t,
      [...ourCtlCommand(), `--endpoints=${address}`],
      ['snapshot', 'save', '--every=1h', join(makeTempDir(t), 'backups')],
    )
    await backup.printed('Snapshot saved at')
    await eventually(
      'the error',
      60_000,
      () => backup.stderr.includes('changes of v2 keys are not being saved') || undefined,
    )
  },
)
