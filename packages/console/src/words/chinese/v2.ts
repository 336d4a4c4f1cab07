import type { v2 as english } from '../english/v2.ts'

export const v2: typeof english = {
  keys: 'v2 键',
  toOtherKeys: 'v3 键',
  choose: 'v2 API 使用独立的键空间。请选择一个键。',
  whySignIn: 'v2 API 使用独立的用户体系。请以 v2 用户登录。',
  isClosed:
    '启用认证后，v2 API 处于关闭状态。如需使用，请启用 v2 认证并删除 guest 角色，或以 --enable-v2 向所有人开放。',
  isDirectory: '这是一个目录。',
  asDirectory: '创建为目录',
  inDirectory: (_entries, text) => `${text} 个条目`,
  noSuchDirectory: '该目录不存在。',
  deleteDirectory: (_keys, text) => `删除该目录及其中 ${text} 个键？`,
  isNotUndone: 'v2 API 不保留历史版本，此操作无法撤销。',
  noHistory: 'v2 API 不保留历史版本，只能在删除后立即撤销。',
  atIndex: (index) => `索引 ${index}`,
  expiresIn: (seconds) => `${seconds} 秒后过期`,
  setTtl: '设置 TTL',
  ttlSeconds: 'TTL（秒）',
  noExpiry: '永不过期',
}
