/** Texts about the cluster, its members and their store. */
import type { cluster as english } from '../english/cluster.ts'

const members = (names: readonly string[]): string => names.join('、')

export const cluster: typeof english = {
  // ---- the cluster
  health: {
    asking: '正在查询集群……',
    unreachable: {
      title: '没有成员响应。',
      advice: '请检查成员是否在运行，以及本机能否连接到它们。页面会自动重试。',
    },
    well: (count) =>
      count === 1
        ? {
            title: '该成员运行正常。',
            advice: '集群只有这一个成员。三个成员的集群在一个成员故障时仍可工作。',
          }
        : { title: `全部 ${count} 个成员运行正常。`, advice: '无需任何操作。' },
    noLeader: ({ reached, needed, voters }) => ({
      title: '没有领导者：无法写入。',
      advice:
        reached >= needed
          ? '成员正在选举领导者，需要几秒钟。'
          : `${voters} 个成员中只能连接到 ${reached} 个，至少需要 ${needed} 个。请启动其他成员。`,
    }),
    corrupt: (names) => ({
      title: `${members(names)} 的数据与其他成员不一致。`,
      advice: '请移除该成员，然后以空数据目录重新加入。',
    }),
    full: {
      title: '存储空间已满：只能读取和删除。',
      advice: '请删除不需要的数据，进行压缩和碎片整理，然后解除告警：etcdctl alarm disarm。',
    },
    away: (names, spare) => ({
      title: `${members(names)} 没有响应。`,
      advice:
        spare > 0
          ? `集群仍在工作，并且还能承受 ${spare} 个成员故障。请重新启动该成员。`
          : '集群仍在工作，但再有一个成员故障就会停止。请重新启动该成员。',
    }),
    notStarted: (names) => ({
      title: `集群正在等待 ${members(names)}。`,
      advice: '该新成员从未启动过。请启动它，或将其移除。',
    }),
    nearlyFull: (percent) => ({
      title: `存储空间已使用 ${percent}%。`,
      advice: '空间用尽后将无法写入。请删除不需要的数据，然后进行压缩和碎片整理。',
    }),
  },
  members: '成员',
  memberStates: {
    leads: '领导者',
    follows: '跟随者',
    learns: '学习者，无投票权',
    notStarted: '尚未启动',
    away: '没有响应',
  },
  servesThisPage: '提供本页面',
  space: '空间',
  spaceOf: (used, quota) => `已使用 ${used}，共 ${quota}。`,
  spaceTaken: (used) => `已使用 ${used}。`,
  spaceFree: (free) => `其中 ${free} 可通过 etcdctl defrag 释放。`,
  revision: '修订版本',
  writesASecond: '每秒写入',
  readsASecond: '每秒读取',
  behind: (entries) => `落后 ${entries} 个更改`,
  newestChanges: '最新更改',
  clearAlarm: '解除告警',
  whatClearingDoes: '集群将重新接受写入。如果原因仍然存在，告警会再次出现。',

  // ---- members, and what is done with them
  addMember: '添加成员',
  add: '添加',
  peerUrl: '供其他成员访问的地址',
  asLearner: '先作为学习者加入：它会获得全部数据，赶上进度后再授予投票权',
  startMember: '现在启动新成员',
  startMemberHow: '集群正在等待它。请在其机器上输入：',
  noSuchMember: '集群中没有该成员。',
  joinedSince: '该成员在此页面加载之后加入。重新加载页面后即可查看它的状态。',
  loadAnew: '重新加载',
  memberId: '标识',
  version: '版本',
  toCatchUp: '待同步的更改',
  clientUrls: '客户端地址',
  peerUrls: '成员间地址',
  memberActions: { promote: '授予投票权', lead: '设为领导者', remove: '移除' },
  whatMemberActionsDo: {
    promote: '该学习者将成为正式成员，前提是它已赶上进度。',
    lead: '当前领导者将移交领导权。写入会短暂等待，但不会丢失。',
    remove: '该成员会自行停止，其数据不再有用。它只能作为新成员重新加入。',
  },
  votes: ({ voters, needed, spare }) => {
    const rule = `此后集群需要 ${voters} 票中的 ${needed} 票。`
    if (spare < 0) return `${rule}响应的成员太少：集群将停止工作。`
    return spare === 0
      ? `${rule}再有一个成员故障，集群就会停止。`
      : `${rule}集群还能承受 ${spare} 个成员故障。`
  },

  // ---- upkeep
  saveBackup: '保存备份',
  readingBackup: '正在读取备份……',
  backupSaved: (name) => `备份已保存为 ${name}。`,
  compact: '压缩历史',
  compactTitle: '清除历史？',
  whatCompactDoes: '该修订版本之前的旧值将被清除，无法再恢复。键的当前内容保持不变。',
  upToRevision: '截至修订版本',
  compacted: (revision) => `修订版本 ${revision} 之前的历史已清除。`,
  defragment: '碎片整理',
  defragmentTitle: '将空闲空间归还磁盘？',
  whatDefragmentDoes: '提供本页面的成员将重写其数据库，期间仍会响应请求。',
  defragmented: '空闲空间已归还磁盘。',
  changeTypes: { created: '创建', changed: '修改', deleted: '删除' },
  nothingNew: '更改发生时会显示在这里。',
  stopChanges: '暂停列表',
  goOnWithChanges: '继续显示最新更改',
}
