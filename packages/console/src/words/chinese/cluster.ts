import type { cluster as english } from '../english/cluster.ts'

const members = (names: readonly string[]): string => names.join('、')

export const cluster: typeof english = {
  // ---- health
  health: {
    connecting: '正在连接集群……',
    unreachable: {
      title: '无法连接集群。',
      advice: '请检查成员是否在运行，以及本机能否连接到它们。页面会自动重试。',
    },
    healthy: (count) =>
      count === 1
        ? {
            title: '该成员运行正常。',
            advice: '这是单成员集群。三个成员的集群可容忍一个成员故障。',
          }
        : { title: `全部 ${count} 个成员运行正常。`, advice: '无需任何操作。' },
    noLeader: ({ reached, needed, voters }) => ({
      title: '集群没有 Leader，无法写入。',
      advice:
        reached >= needed
          ? '正在选举 Leader，需要几秒钟。'
          : `${voters} 个成员中只能连接到 ${reached} 个，而法定人数为 ${needed}。请启动其他成员。`,
    }),
    corrupt: (names) => ({
      title: `${members(names)} 的数据与其他成员不一致。`,
      advice: '解除告警后，该成员会自动获取正确的数据。如果它或其余所有成员运行的是 etcd，请改为替换该成员。',
    }),
    full: {
      title: '已超出存储配额：只能读取和删除。',
      advice: '请删除不需要的键，压缩历史并进行碎片整理，然后解除告警：etcdctl alarm disarm。',
    },
    down: (names, spare) => ({
      title: `无法连接 ${members(names)}。`,
      advice:
        spare > 0
          ? `集群仍然可用，还可容忍 ${spare} 个成员故障。请重新启动该成员。`
          : '集群仍然可用，但再有一个成员故障就会失去法定人数。请重新启动该成员。',
    }),
    notStarted: (names) => ({
      title: `正在等待 ${members(names)} 加入集群。`,
      advice: '该新成员从未启动过。请启动它，或将其移除。',
    }),
    nearlyFull: (percent) => ({
      title: `数据库已使用配额的 ${percent}%。`,
      advice: '达到配额后将无法写入。请删除不需要的键，然后压缩历史并进行碎片整理。',
    }),
  },
  members: '成员',
  memberStates: {
    leader: 'Leader',
    follower: 'Follower',
    learner: 'Learner（无投票权）',
    notStarted: '未启动',
    down: '无法连接',
  },
  servesThisPage: '当前成员',
  storage: '存储',
  usedOfQuota: (used, quota) => `已使用 ${used}，共 ${quota}。`,
  storageUsed: (used) => `已使用 ${used}。`,
  reclaimable: (free) => `其中 ${free} 可通过 etcdctl defrag 释放。`,
  revision: '修订版本',
  writesPerSecond: '每秒写入',
  readsPerSecond: '每秒读取',
  behind: (entries) => `落后 ${entries} 条日志`,
  recentChanges: '最近变更',
  clearAlarm: '解除告警',
  clearAlarmEffect: '集群将重新接受写入。如果原因仍然存在，告警会再次出现。',

  // ---- membership
  addMember: '添加成员',
  add: '添加',
  peerUrl: 'Peer URL',
  asLearner: '以 Learner 身份加入，数据同步完成后再提升为投票成员',
  startMember: '启动新成员',
  startMemberHow: '集群正在等待该成员加入。请在其所在主机上运行：',
  noSuchMember: '集群中没有该成员。',
  joinedSince: '该成员在此页面加载之后加入。重新加载页面后即可查看它的状态。',
  reload: '重新加载',
  memberId: '成员 ID',
  version: '版本',
  lag: '落后的日志条数',
  clientUrls: '客户端 URL',
  peerUrls: 'Peer URL',
  memberActions: { promote: '提升为投票成员', lead: '设为 Leader', remove: '移除' },
  memberActionEffects: {
    promote: '该 Learner 将成为投票成员，前提是其日志已追上 Leader。',
    lead: 'Leader 将切换到该成员。写入会短暂停顿，但不会丢失。',
    remove: '该成员将自动退出，其数据无法再使用，只能作为新成员重新加入。',
  },
  quorum: ({ voters, needed, spare }) => {
    const rule = `变更后共有 ${voters} 个投票成员，法定人数（quorum）为 ${needed}。`
    if (spare < 0) return `${rule}在线成员不足，集群将不可用。`
    return spare === 0 ? `${rule}集群无法容忍任何成员故障。` : `${rule}集群可容忍 ${spare} 个成员故障。`
  },

  // ---- maintenance
  downloadSnapshot: '下载快照',
  downloadingSnapshot: '正在下载快照……',
  snapshotSaved: (name) => `快照已保存为 ${name}。`,
  compact: '压缩历史',
  compactTitle: '压缩历史版本？',
  compactEffect: '该修订版本之前的历史版本将被清除，且无法恢复。键的当前值不受影响。',
  upToRevision: '截至修订版本',
  compacted: (revision) => `已压缩至修订版本 ${revision}。`,
  defragment: '碎片整理',
  defragmentTitle: '对数据库进行碎片整理？',
  defragmentEffect: '当前成员将重写其数据库以回收磁盘空间，期间仍可处理请求。',
  defragmented: '碎片整理已完成。',
  changeTypes: { created: '创建', changed: '更新', deleted: '删除' },
  nothingNew: '键的变更会实时显示在这里。',
  pauseUpdates: '暂停刷新',
  resumeUpdates: '恢复刷新',
}
