/** Why calls have failed, and what to do, by the reason of an EtcdError. */
import type { failures as english } from '../english/failures.ts'

export const failures: typeof english = {
  unavailable: '没有成员响应，请稍后重试。',
  contextDeadlineExceeded: '集群未及时响应。',
  noLeader: '没有领导者，目前无法写入。',
  permissionDenied: '您没有此操作的权限。',
  compacted: '这部分历史已被压缩。',
  futureRevision: '该修订版本尚不存在。',
  noSpace: '存储空间已满。请删除不需要的数据，进行压缩和碎片整理。',
  requestTooLarge: '内容超出集群允许的大小。',
  learnerNotReady: '该成员尚未赶上进度，请稍后重试。',
  tooManyLearners: '集群不能再接受更多学习者。请为现有学习者授予投票权，或将其移除。',
  peerUrlExist: '已有使用该地址的成员。',
  memberNotEnoughStarted: '此操作之后响应的成员会太少。请先启动其他成员。',
  unhealthy: '成员之间保持连接的时间还不够长，请几秒钟后重试。',
  memberNotFound: '集群中已没有该成员。',
  userNotFound: '该用户不存在。',
  userAlreadyExist: '该用户已存在。',
  roleNotFound: '该角色不存在。',
  roleAlreadyExist: '该角色已存在。',
  roleNotGranted: '该用户已不再拥有该角色。',
  permissionNotGranted: '该角色已不再拥有此权限。',
  invalidAuthManagement: '启用身份验证时，用户 root 及其角色 root 必须保留。',
}
