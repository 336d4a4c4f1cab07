const LISTED_MAX = 5

const listed = (users: readonly string[]): string =>
  users.length > LISTED_MAX ? `${users.length} users` : new Intl.ListFormat('en').format(users)

export const users = {
  // ---- users and roles
  users: 'Users',
  whatUsersAre:
    'There are no users. A user authenticates with a password and gets the permissions of its roles.',
  roles: 'Roles',
  role: 'Role',
  whatRolesAre:
    'There are no roles. A role is a set of read and write permissions that you grant to users, such as one role per application.',
  noRole: 'no roles',
  authenticationIsOff:
    'Authentication is disabled: every client has full access. The users and roles below apply once it is enabled.',
  authenticationIsOn:
    'Authentication is enabled: clients must authenticate, and their roles determine their permissions.',
  checkAccess: 'Check access to a key',
  mayDo: (reads: boolean, writes: boolean): string =>
    reads && writes ? 'read and write' : reads ? 'read only' : writes ? 'write only' : 'no access',
  fullAccess: 'full access',
  accesses: { read: 'read', write: 'write', readwrite: 'read and write' },
  allKeys: 'all keys',
  nothing: 'none',
  yourPermissions: 'Your permissions',
  whoGivesRoles: 'An administrator can grant you more roles.',

  // ---- changing users and roles
  newUser: 'New user',
  withoutColon: 'The name must not contain a colon, which etcdctl treats as the start of the password',
  showPassword: 'Show password',
  byCertificate: 'No password: authenticate with a client certificate that has this common name',
  newPassword: 'New password',
  change: 'Change',
  newPasswordEffect: 'Clients that use the old password must authenticate again with the new one.',
  deleteUserEffect: 'Requests from this user are rejected immediately. Keys that the user wrote are kept.',
  needsRole: 'This user has no roles, and therefore no permissions.',
  grantRole: 'Grant role',
  grant: 'Grant',
  revoke: 'Revoke',
  revokeRoleEffect: (user: string) => `${user} immediately loses the permissions that only this role grants.`,
  rootMayAll: 'This role grants full access: reading and writing all keys, and managing users and members.',
  effectivePermissions: 'Effective permissions',
  newRole: 'New role',
  permissions: 'Permissions',
  allowsNothing: 'no permissions',
  nobodyHasRole: 'No user has this role.',
  addPermission: 'Add permission',
  allow: 'Grant',
  accessType: 'Access',
  mayAccess: { read: 'Read', write: 'Write', readwrite: 'Read and write' },
  scope: 'Scope',
  kindsOfKeys: { prefix: 'Keys with a prefix', one: 'Single key', range: 'Key range', all: 'All keys' },
  keyFields: { prefix: 'Prefix', one: 'Key', range: 'Start key' },
  endOfRange: 'End key (exclusive; empty for no upper bound)',
  noKeysBetween: 'The range is empty. The end key must sort after the start key in byte order.',
  concerns: (users: readonly string[]) =>
    users.length === 0 ? 'No user has this role yet.' : `This takes effect immediately for ${listed(users)}.`,
  enable: 'Enable',
  enableTitle: 'Enable authentication?',
  enableEffect:
    'All clients, including your applications, must then authenticate. Anonymous requests are rejected immediately.',
  rootSignsIn:
    'You will sign in as root, which has full access. If you do not know its password, set a new one first.',
  rootIsMissing:
    'Authentication requires an administrator, so this also creates the root user, which has full access.',
  passwordOfRoot: 'Root password',
  disable: 'Disable',
  disableTitle: 'Disable authentication?',
  disableEffect:
    'Any client that can reach a member will have full access without a password. Users and roles are kept.',
}
