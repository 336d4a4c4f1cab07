import type { users as english } from '../english/users.ts'

const members = (names: readonly string[]): string => names.join('、')

const LISTED_MAX = 5

export const users: typeof english = {
  // ---- users and roles
  users: '用户',
  whatUsersAre: '还没有用户。用户通过密码认证，其权限由角色决定。',
  roles: '角色',
  role: '角色',
  whatRolesAre: '还没有角色。角色是一组读写权限，可授予用户，例如每个应用一个角色。',
  noRole: '无角色',
  authenticationIsOff: '认证未启用：所有客户端都拥有全部权限。以下用户和角色在启用认证后生效。',
  authenticationIsOn: '认证已启用：客户端必须通过认证，其权限由角色决定。',
  checkAccess: '查询某个键的访问权限',
  mayDo: (reads, writes) => (reads && writes ? '读写' : reads ? '只读' : writes ? '只写' : '无权限'),
  fullAccess: '全部权限',
  accesses: { read: '读取', write: '写入', readwrite: '读写' },
  allKeys: '所有键',
  nothing: '无',
  yourPermissions: '您的权限',
  whoGivesRoles: '集群管理员可以为您分配更多角色。',

  // ---- changing users and roles
  newUser: '新建用户',
  withoutColon: '名称不能包含冒号：etcdctl 会将冒号后的内容视为密码',
  showPassword: '显示密码',
  byCertificate: '不设密码：使用通用名称（CN）与用户名相同的客户端证书认证',
  newPassword: '新密码',
  change: '修改',
  newPasswordEffect: '使用旧密码的客户端必须用新密码重新认证。',
  deleteUserEffect: '该用户的请求将立即被拒绝，其写入的键会保留。',
  needsRole: '该用户没有角色，因此没有任何权限。',
  grantRole: '授予角色',
  grant: '授予',
  revoke: '撤销',
  revokeRoleEffect: (user) => `${user} 将立即失去仅由该角色授予的权限。`,
  rootMayAll: '该角色拥有全部权限：读写所有键，以及管理用户和成员。',
  effectivePermissions: '有效权限',
  newRole: '新建角色',
  permissions: '权限',
  allowsNothing: '暂无权限',
  nobodyHasRole: '没有用户拥有该角色。',
  addPermission: '添加权限',
  allow: '授予',
  accessType: '权限类型',
  mayAccess: { read: '读取', write: '写入', readwrite: '读写' },
  scope: '范围',
  kindsOfKeys: { prefix: '指定前缀的键', one: '单个键', range: '键区间', all: '所有键' },
  keyFields: { prefix: '前缀', one: '键', range: '起始键' },
  endOfRange: '结束键（不包含）；留空表示没有上限',
  noKeysBetween: '区间为空。按字节序，结束键必须大于起始键。',
  concerns: (users) =>
    users.length === 0
      ? '还没有用户拥有该角色。'
      : `立即对${users.length > LISTED_MAX ? ` ${users.length} 个用户` : ` ${members(users)} `}生效。`,
  enable: '启用',
  enableTitle: '启用认证？',
  enableEffect: '此后所有客户端（包括您的应用）都必须通过认证，匿名请求将立即被拒绝。',
  rootSignsIn: '您将以拥有全部权限的 root 用户登录。如果不知道其密码，请先重新设置。',
  rootIsMissing: '启用认证需要管理员，因此将同时创建拥有全部权限的 root 用户。',
  passwordOfRoot: 'root 密码',
  disable: '禁用',
  disableTitle: '禁用认证？',
  disableEffect: '此后任何能连接到成员的客户端无需密码即可拥有全部权限。用户和角色会保留。',
}
