/** Texts shared by all pages. */
import type { frame as english } from '../english/frame.ts'

export const frame: typeof english = {
  pages: '页面',
  pageNames: {
    cluster: '集群',
    member: '集群',
    keys: '键',
    leases: '租约',
    users: '用户',
    user: '用户',
    role: '用户',
  },
  keys: '键',
  signIn: '登录',
  whySignIn: '此集群已启用认证。',
  whySignInAgain: '会话已过期。未保存的内容仍然保留。',
  userName: '用户名',
  password: '密码',
  wrongPassword: '用户名或密码不正确。',
  signOut: '退出登录',
  shortcuts: '快捷键',
  listShortcuts: '显示快捷键',
  moveInTree: '在树中移动，展开或收起文件夹',
  close: '关闭',
  cancel: '取消',
  undo: '撤销',
  copied: '已复制',
  copyKey: '复制键名',
  copyCommand: (program) => `复制 ${program} 命令`,
  asCommand: '等效命令',
  whyToken: '使用 curl 前请先登录：以下命令等待您输入密码，并将令牌保存在当前 shell 中。',
}
