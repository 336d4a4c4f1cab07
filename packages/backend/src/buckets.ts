/** In byte order, which is also their order in a bbolt file. */
export const bucketNames = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const

export type Bucket = (typeof bucketNames)[number]

export const bucketIndex = Object.fromEntries(bucketNames.map((name, index) => [name, index])) as Readonly<
  Record<Bucket, number>
>
