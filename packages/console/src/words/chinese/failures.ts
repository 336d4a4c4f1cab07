/** Error messages, by the `reason` of an EtcdError. */
import type { failures as english } from '../english/failures.ts'

export const failures: typeof english = {
  unavailable: '无法连接集群，请稍后重试。',
  contextDeadlineExceeded: '请求超时。',
  noLeader: '集群没有 Leader，暂时无法写入。',
  permissionDenied: '您没有此操作的权限。',
  compacted: '该修订版本已被压缩。',
  futureRevision: '该修订版本尚不存在。',
  noSpace: '已超出存储配额。请在“集群”页面释放空间。',
  prefixQuotaExceeded:
    '此次写入超出了所在前缀的限额，未被执行。请在“集群”页面释放空间，或调大 --quota-prefix-bytes 中的限额。',
  requestTooLarge: '请求大小超出集群的限制。',
  learnerNotReady: '该 Learner 的日志尚未追上 Leader，请稍后重试。',
  tooManyLearners: 'Learner 数量已达上限。请先提升或移除现有的 Learner。',
  peerUrlExist: '已有成员使用该 Peer URL。',
  memberNotEnoughStarted: '此变更会使在线成员少于法定人数。请先启动其他成员。',
  unhealthy: '成员之间保持连接的时间还不够长，请几秒钟后重试。',
  memberNotFound: '集群中已没有该成员。',
  userNotFound: '该用户不存在。',
  userAlreadyExist: '该用户已存在。',
  roleNotFound: '该角色不存在。',
  roleAlreadyExist: '该角色已存在。',
  roleNotGranted: '该用户已不再拥有该角色。',
  permissionNotGranted: '该角色已不再拥有此权限。',
  invalidAuthManagement: '启用认证期间，必须保留 root 用户及其 root 角色。',
}
