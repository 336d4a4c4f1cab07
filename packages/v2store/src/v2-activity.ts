/** The requests of one kind that a store has handled. */
export interface V2ActionCounts {
  readonly isWrite: boolean
  /** Failed ones included. */
  total: number
  failed: number
}

/** What a store has done since it was created. Unlike its statistics, this is no part of snapshots, so it only grows. */
export class V2Activity {
  /** By etcd's name of the action. */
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
