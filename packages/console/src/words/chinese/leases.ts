import type { leases as english } from '../english/leases.ts'

export const leases: typeof english = {
  leases: '租约',
  leasesAlive: (text) => `租约：${text}`,
  noLeases: '还没有租约。租约带有 TTL，由客户端定期续约；租约过期后，绑定的键会被删除。',
  leasesAreHidden: '查看租约、锁和选举需要拥有所有绑定键的读权限。键的详情页会显示其过期时间。',
  leftOf: (left, granted) => `剩余 ${left} 秒，共 ${granted} 秒`,
  revokeLease: '撤销',
  revokeLeaseTitle: '撤销该租约？',
  revokeLeaseEffect: (keys) => `绑定的 ${keys} 个键将被删除。`,
  contests: '锁与选举',
  noContests:
    '当前没有锁或选举。分布式锁保证同一时刻只有一个客户端持有资源；选举从多个客户端中选出 Leader。持有者和等待者会显示在这里。',
  holder: '持有者',
  waits: (place) => `等待中（第 ${place} 位）`,
  leaseWithId: (id) => `租约 ${id}`,
  leaseClient: '客户端',
  clientHint: '最近一次创建或续约该租约的客户端',
  apiServer: 'Kubernetes API 服务器',
  kubernetesLeases: 'Kubernetes Lease 对象',
  allKubernetesLeases: '所有 Lease 对象',
  noHolder: '无持有者',
  renewed: (when) => `上次续约：${when}`,
}
