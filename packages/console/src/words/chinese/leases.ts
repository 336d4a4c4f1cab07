/** Texts about leases, locks and elections. */
import type { leases as english } from '../english/leases.ts'

export const leases: typeof english = {
  leases: '租约',
  leasesAlive: (text) => `租约：${text}`,
  noLeases: '还没有租约。租约是一种时限，程序在运行期间不断续期；租约结束时，关联的键会被删除。',
  leasesAreHidden: '只有可以读取所有相关键的用户才能查看租约、锁和选举。您可以读取的键会显示其到期时间。',
  leftOf: (left, granted) => `剩余 ${left} 秒，共 ${granted} 秒`,
  endLease: '结束',
  endLeaseTitle: '结束该租约？',
  whatEndingDoes: (keys) => `${keys} 个键将随之删除。`,
  contests: '锁与选举',
  noContests:
    '没有人持有锁或赢得选举。锁确保同一时间只有一个程序执行某项工作；选举决定多个程序中由哪一个领导。其余程序排队等候，队列会显示在这里。',
  hasIt: '持有',
  waits: (place) => `等待，第 ${place} 位`,
}
