/** Texts about the keys of API 2. */
import type { v2 as english } from '../english/v2.ts'

export const v2: typeof english = {
  keys: 'API 2 的键',
  toOtherKeys: 'API 3 的键',
  choose: 'API 2 有自己的键。请选择一个。',
  whySignIn: 'API 2 有自己的用户。请以其中一个用户登录。',
  isClosed: '启用认证后，v2 API 处于关闭状态。如需使用，请以 --enable-v2 启动各成员。',
  isUnprotected:
    '认证不保护 v2 API：匿名客户端可以访问其中的键。请以 --enable-v2=false 启动各成员，或启用 v2 认证并删除 guest 角色。',
  isDirectory: '这是一个目录。',
  asDirectory: '目录，用于存放其他键',
  inDirectory: (_entries, text) => `${text} 个条目`,
  noSuchDirectory: '该目录不存在。',
  deleteDirectory: (_keys, text) => `删除该目录及其中 ${text} 个键？`,
  isNotUndone: 'API 2 不保留旧值：此操作无法撤销。',
  noHistory: 'API 2 不保留旧值。删除后可立即在本页面恢复。',
  atIndex: (index) => `索引 ${index}`,
  endsIn: (seconds) => `${seconds} 秒后删除`,
  timeLimit: '时限',
  endsAfter: '多少秒后删除',
  stays: '永久保留。',
}
