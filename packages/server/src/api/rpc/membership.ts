import { etcdts } from '@etcd-ts/api'
import type { Method } from '@etcd-ts/grpc'
import { type WantedParts, setWanted } from '../../consensus/membership/wanted.ts'
import { type HeaderSource, memberHeader } from './header.ts'
import { unaryAsync } from './respond.ts'

export function setWantedMethod(parts: WantedParts & HeaderSource): [path: string, method: Method] {
  return unaryAsync(etcdts.MembershipService.SetWanted, async ({ name, wanted }) => ({
    recorded: await setWanted(parts, name, wanted),
    header: memberHeader(parts),
  }))
}
