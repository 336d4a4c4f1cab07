import type { ClusterView } from './cluster-view.ts'
import type { ExaminedMember, Finding, Remedy } from './finding-types.ts'

const LOOPBACK = /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\]):/i
const WILDCARD = /^https?:\/\/(0\.0\.0\.0|\[::\]):/
/** The arguments of a remedy must not need quoting. */
const SHELL_WORD = /^[\w.:/,-]+$/

/** `snapshot restore` stores `http://localhost:2380` by default, and the flags of a later start do not replace that. */
export function loopbackPeerUrl(view: ClusterView): Finding[] {
  const spansHosts = view.facts.members.some(({ peerUrls }) => peerUrls.some(isRemote))
  const members = view.facts.members.filter(
    (member) =>
      member.peerUrls.length > 0 &&
      member.peerUrls.every((url) => LOOPBACK.test(url)) &&
      (spansHosts || configuredUrls(member).some(isRemote)),
  )
  if (members.length === 0) return []
  const remedies = members.flatMap((member): Remedy[] => {
    const urls = configuredUrls(member).filter(isRemote).join()
    if (!SHELL_WORD.test(urls)) return []
    return view.remedy('updatePeerUrls', ['member', 'update', member.id.toString(16), `--peer-urls=${urls}`])
  })
  return [{ kind: 'loopbackPeerUrl', severity: 'warning', members, remedies }]
}

function configuredUrls({ facts }: ExaminedMember): readonly string[] {
  return facts?.report?.configuredPeerUrls ?? []
}

/** Whether another host could connect to it. */
function isRemote(url: string): boolean {
  return url.startsWith('http') && !LOOPBACK.test(url) && !WILDCARD.test(url)
}
