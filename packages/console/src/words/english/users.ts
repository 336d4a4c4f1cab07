/** Texts about users and roles. */

const LISTED_MAX = 5

const listed = (users: readonly string[]): string =>
  users.length > LISTED_MAX ? `${users.length} users` : new Intl.ListFormat('en').format(users)

export const users = {
  // ---- users and roles
  users: 'Users',
  whatUsersAre: 'There are no users. A user signs in with a password, and may do what its roles allow.',
  roles: 'Roles',
  role: 'Role',
  whatRolesAre:
    'There are no roles. A role allows reading or writing some keys, and users get it: one for each program, say.',
  noRole: 'no role',
  authenticationIsOff:
    'Authentication is off: everybody may do everything. What is below counts once it is on.',
  authenticationIsOn: 'Authentication is on: everybody has to sign in, and may do what their roles allow.',
  whoMay: 'Who may read or write this key?',
  mayDo: (reads: boolean, writes: boolean): string =>
    reads && writes
      ? 'may read and write it'
      : reads
        ? 'may read it'
        : writes
          ? 'may write it'
          : 'may do neither',
  mayAll: 'may do everything',
  accesses: { read: 'reads', write: 'writes', readwrite: 'reads and writes' },
  allKeys: 'all keys',
  nothing: 'nothing',
  whatYouMayDo: 'What you may do',
  whoGivesRoles: 'Whoever looks after the cluster can give you more roles.',

  // ---- users and roles are changed
  newUser: 'New user',
  withoutColon: 'A name without a colon: behind it, etcdctl expects the password',
  showPassword: 'Show what I type',
  byCertificate: 'Without a password: a client certificate with this name will do',
  newPassword: 'New password',
  change: 'Change',
  whatNewPasswordDoes: 'Whoever uses the old one has to sign in again. Programs need the new one, too.',
  whatDeletingUserDoes: 'Whoever is signed in as this user is refused at once. What he has written stays.',
  needsRole: 'None yet: without a role it may do nothing.',
  giveRole: 'Give a role',
  give: 'Give',
  takeAway: 'Take away',
  whatTakingRoleDoes: (user: string) => `At once, ${user} may do only what the other roles allow.`,
  rootMayAll:
    'Whoever has this role may do everything: read and write all keys, and change users and members.',
  whatItMayDo: 'What it may do',
  newRole: 'New role',
  whatItAllows: 'What it allows',
  allowsNothing: 'nothing yet',
  nobodyHasRole: 'Nobody has this role.',
  allowMore: 'Allow more',
  allow: 'Allow',
  itMay: 'Users with this role may',
  mayAccess: { read: 'read', write: 'write', readwrite: 'read and write' },
  whichKeys: 'Which keys?',
  kindsOfKeys: {
    prefix: 'all that begin so',
    one: 'a single one',
    range: 'all from one to another',
    all: 'all keys',
  },
  keyFields: { prefix: 'They begin with', one: 'Key', range: 'The first one' },
  endOfRange: 'The first one behind them; empty: there is none',
  noKeysBetween: 'No key lies between these two. They are in the order of their bytes.',
  concerns: (users: readonly string[]) =>
    users.length === 0 ? 'Nobody has this role yet.' : `This counts at once, for ${listed(users)}.`,
  turnOn: 'Turn on',
  turnOnTitle: 'Turn authentication on?',
  whatTurningOnDoes:
    'Everybody has to sign in from then on, programs too: whoever has no user is refused at once.',
  rootSignsIn:
    'You will sign in as root, who may do everything. If nobody knows its password, give it a new one first.',
  rootIsMissing:
    'Somebody has to look after the cluster then: this creates the user root, who may do everything.',
  passwordOfRoot: 'Password of root',
  turnOff: 'Turn off',
  turnOffTitle: 'Turn authentication off?',
  whatTurningOffDoes:
    'Whoever reaches a member may read and change everything then, without a password. Users and roles are kept until it is on again.',
}
