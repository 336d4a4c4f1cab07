/** The counters of `/v2/stats/store`. Names and order match etcd's JSON. */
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

export const COUNTERS = {
  gets: { done: 'getsSuccess', failed: 'getsFail' },
  sets: { done: 'setsSuccess', failed: 'setsFail' },
  delete: { done: 'deleteSuccess', failed: 'deleteFail' },
  update: { done: 'updateSuccess', failed: 'updateFail' },
  create: { done: 'createSuccess', failed: 'createFail' },
  compareAndSwap: { done: 'compareAndSwapSuccess', failed: 'compareAndSwapFail' },
  compareAndDelete: { done: 'compareAndDeleteSuccess', failed: 'compareAndDeleteFail' },
} as const

export type Operation = keyof typeof COUNTERS

export interface V2ActionCounts {
  readonly isWrite: boolean
  /** Includes failures. */
  total: number
  failed: number
}

/** Counters for Prometheus. Unlike `V2Stats`, they are not restored from snapshots, so they never decrease. */
export class V2Activity {
  /** Keyed by etcd's action name. */
  readonly actions = {
    get: reads(),
    getRecursive: reads(),
    set: writes(),
    create: writes(),
    update: writes(),
    delete: writes(),
    compareAndSwap: writes(),
    compareAndDelete: writes(),
  }
  expires = 0
  watchRequests = 0
}

function reads(): V2ActionCounts {
  return { isWrite: false, total: 0, failed: 0 }
}

function writes(): V2ActionCounts {
  return { isWrite: true, total: 0, failed: 0 }
}
