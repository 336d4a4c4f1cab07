/** Texts about users and roles. */
import type { users as english } from '../english/users.ts'

const members = (names: readonly string[]): string => names.join('、')

const LISTED_MAX = 5

export const users: typeof english = {
  // ---- users and roles
  users: '用户',
  whatUsersAre: '还没有用户。用户使用密码登录，其角色决定可以执行哪些操作。',
  roles: '角色',
  role: '角色',
  whatRolesAre: '还没有角色。角色允许读取或写入某些键，可授予用户，例如每个程序一个角色。',
  noRole: '无角色',
  authenticationIsOff: '身份验证未启用：任何人都可以执行任何操作。以下内容在启用后生效。',
  authenticationIsOn: '身份验证已启用：所有人都必须登录，只能执行其角色允许的操作。',
  whoMay: '谁可以读写该键？',
  mayDo: (reads, writes) =>
    reads && writes ? '可以读写' : reads ? '可以读取' : writes ? '可以写入' : '不能读写',
  mayAll: '可以执行任何操作',
  accesses: { read: '读取', write: '写入', readwrite: '读写' },
  allKeys: '所有键',
  nothing: '无',
  whatYouMayDo: '您的权限',
  whoGivesRoles: '集群管理员可以为您分配更多角色。',

  // ---- users and roles are changed
  newUser: '新建用户',
  withoutColon: '名称不能包含冒号：etcdctl 会将冒号后的内容视为密码',
  showPassword: '显示输入的内容',
  byCertificate: '不设密码：使用同名的客户端证书即可',
  newPassword: '新密码',
  change: '修改',
  whatNewPasswordDoes: '使用旧密码的人需要重新登录，程序也需要改用新密码。',
  whatDeletingUserDoes: '以该用户身份登录的人会立即被拒绝。其写入的内容会保留。',
  needsRole: '还没有角色：没有角色的用户不能执行任何操作。',
  giveRole: '授予角色',
  give: '授予',
  takeAway: '收回',
  whatTakingRoleDoes: (user) => `${user} 将立即只能执行其他角色允许的操作。`,
  rootMayAll: '拥有该角色的用户可以执行任何操作：读写所有键，以及更改用户和成员。',
  whatItMayDo: '权限',
  newRole: '新建角色',
  whatItAllows: '允许的操作',
  allowsNothing: '暂无权限',
  nobodyHasRole: '没有用户拥有该角色。',
  allowMore: '增加权限',
  allow: '允许',
  itMay: '拥有该角色的用户可以',
  mayAccess: { read: '读取', write: '写入', readwrite: '读写' },
  whichKeys: '哪些键？',
  kindsOfKeys: {
    prefix: '具有相同开头的所有键',
    one: '单个键',
    range: '两个键之间的所有键',
    all: '所有键',
  },
  keyFields: { prefix: '键的开头', one: '键', range: '第一个键' },
  endOfRange: '结束键（不包含）；留空表示没有上限',
  noKeysBetween: '这两者之间没有键。键按字节顺序排列。',
  concerns: (users) =>
    users.length === 0
      ? '还没有用户拥有该角色。'
      : `立即对${users.length > LISTED_MAX ? ` ${users.length} 个用户` : ` ${members(users)} `}生效。`,
  turnOn: '启用',
  turnOnTitle: '启用身份验证？',
  whatTurningOnDoes: '此后所有人和程序都必须登录：没有用户身份的请求会立即被拒绝。',
  rootSignsIn: '您将以 root 身份登录，该用户可以执行任何操作。如果没有人知道其密码，请先设置新密码。',
  rootIsMissing: '此后需要有人管理集群：将创建可以执行任何操作的用户 root。',
  passwordOfRoot: 'root 的密码',
  turnOff: '停用',
  turnOffTitle: '停用身份验证？',
  whatTurningOffDoes:
    '此后任何能连接到成员的人无需密码即可读取和更改所有内容。用户和角色会保留，重新启用后继续生效。',
}
