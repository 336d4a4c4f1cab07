/**
 * Counts how often each kind of request has succeeded and failed on this member, in the order and with the names of etcd's
 * JSON.
 */
export interface V2Stats {
  getsSuccess: number
  getsFail: number
  setsSuccess: number
  setsFail: number
  deleteSuccess: number
  deleteFail: number
  updateSuccess: number
  updateFail: number
  createSuccess: number
  createFail: number
  compareAndSwapSuccess: number
  compareAndSwapFail: number
  compareAndDeleteSuccess: number
  compareAndDeleteFail: number
  expireCount: number
  /** Number of current watchers. */
  watchers: number
}

export function newStats(): V2Stats {
  return {
    getsSuccess: 0,
    getsFail: 0,
    setsSuccess: 0,
    setsFail: 0,
    deleteSuccess: 0,
    deleteFail: 0,
    updateSuccess: 0,
    updateFail: 0,
    createSuccess: 0,
    createFail: 0,
    compareAndSwapSuccess: 0,
    compareAndSwapFail: 0,
    compareAndDeleteSuccess: 0,
    compareAndDeleteFail: 0,
    expireCount: 0,
    watchers: 0,
  }
}

/** The statistics that each operation counts in. */
export const COUNTERS = {
  gets: { done: 'getsSuccess', refused: 'getsFail' },
  sets: { done: 'setsSuccess', refused: 'setsFail' },
  delete: { done: 'deleteSuccess', refused: 'deleteFail' },
  update: { done: 'updateSuccess', refused: 'updateFail' },
  create: { done: 'createSuccess', refused: 'createFail' },
  compareAndSwap: { done: 'compareAndSwapSuccess', refused: 'compareAndSwapFail' },
  compareAndDelete: { done: 'compareAndDeleteSuccess', refused: 'compareAndDeleteFail' },
} as const

export type Operation = keyof typeof COUNTERS
