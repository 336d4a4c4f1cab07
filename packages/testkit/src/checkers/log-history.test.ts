// Each case is a short history with one fault, or none. The simulations test the checker against real members.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ErrorReason, errorTable, etcdserverpb } from '@etcd-ts/api'
import { SimClock } from '@etcd-ts/platform'
import { toBytes } from '../model/kv-wire.ts'
import type { ServiceAnswer, ServiceCall } from '../model/service-types.ts'
import { LogHistory } from './log-history.ts'

class Story {
  readonly clock = new SimClock()
  readonly history = new LogHistory({ clock: this.clock })

  /** A call of a member that has applied nothing. */
  begin(call: ServiceCall): (answer: ServiceAnswer) => void {
    return this.history.begin(call, 'root', 0)
  }

  apply(request: etcdserverpb.InternalRaftRequestInit, index = this.history.log.lastIndex + 1): void {
    this.history.applying({ index, term: 1, type: 0, data: etcdserverpb.InternalRaftRequest.encode(request) })
  }

  /** A put that is applied. @returns the function that answers it */
  put(key: string): (answer: ServiceAnswer) => void {
    const answer = this.begin({ kind: 'put', key })
    this.apply(putOf(key))
    return answer
  }

  grant(): void {
    this.begin({ kind: 'leaseGrant', id: 5n, ttlSeconds: 1 })
    this.apply({ leaseGrant: { ID: 5n, TTL: 1n } })
  }
}

const putOf = (key: string): etcdserverpb.InternalRaftRequestInit => ({ put: { key: toBytes(key) } })
const putAt = (revision: number): ServiceAnswer => ({ kind: 'put', revision, prevKv: undefined })
const renewed: ServiceAnswer = { kind: 'lease', revision: 1, id: 5n, ttlSeconds: 1, keys: [] }
const emptyAt = (revision: number): ServiceAnswer => ({
  kind: 'range',
  revision,
  kvs: [],
  more: false,
  count: 0,
})
const error = (reason: ErrorReason): ServiceAnswer => ({
  kind: 'error',
  code: errorTable[reason].code,
  message: errorTable[reason].text,
})

const cases: { name: string; fault?: RegExp; tell: (story: Story) => void | Promise<void> }[] = [
  { name: 'a put has the revision of its entry', tell: (story) => story.put('a')(putAt(2)) },
  {
    name: 'a put has the revision of a later entry',
    fault: /entry 1 gives/,
    tell(story) {
      const answer = story.put('a')
      story.put('b')
      answer(putAt(3))
    },
  },
  {
    name: 'two equal puts share one entry',
    fault: /no entry of its own/,
    tell(story) {
      const second = story.begin({ kind: 'put', key: 'a' })
      story.put('a')(putAt(2))
      second(putAt(2))
    },
  },
  { name: 'a put that timed out has taken effect', tell: (story) => story.put('a')(error('timeout')) },
  {
    name: 'a put that was rejected has taken effect',
    fault: /although it failed with/,
    tell: (story) => story.put('a')(error('tooManyRequests')),
  },
  {
    name: 'a put has taken effect twice',
    fault: /without a call of its own/,
    tell(story) {
      story.put('a')
      story.apply(putOf('a'))
    },
  },
  {
    name: 'nobody has asked for an entry',
    fault: /nobody has asked/,
    tell: (story) => story.apply(putOf('a')),
  },
  {
    name: 'an applied entry is replaced',
    fault: /is replaced/,
    tell(story) {
      story.put('a')
      story.apply(putOf('b'), 1)
    },
  },
  {
    name: 'a serializable read misses an earlier write',
    tell(story) {
      story.put('a')
      story.begin({ kind: 'range', key: 'a', serializable: true })(emptyAt(1))
    },
  },
  {
    name: 'a linearizable read misses an earlier write',
    fault: /during revisions 2 to 2/,
    tell(story) {
      story.put('a')
      story.begin({ kind: 'range', key: 'a' })(emptyAt(1))
    },
  },
  {
    name: 'a read names a newer revision than its data has',
    fault: /during revisions 1 to 2/,
    tell(story) {
      const answer = story.begin({ kind: 'rangeStream', range: { kind: 'range', key: 'a' } })
      story.put('a')
      answer(emptyAt(2))
    },
  },
  {
    name: 'a revision that is made during the call counts as future',
    tell(story) {
      const answer = story.begin({ kind: 'range', key: 'a', revision: 2n })
      story.put('a')
      answer(error('futureRevision'))
    },
  },
  {
    name: 'a revision that was made before the call counts as future',
    fault: /future revision/,
    tell(story) {
      story.put('a')
      story.begin({ kind: 'range', key: 'a', revision: 2n })(error('futureRevision'))
    },
  },
  {
    name: 'a lease expires after its TTL',
    async tell(story) {
      story.grant()
      await story.clock.advance(1000)
      story.apply({ leaseRevoke: { ID: 5n } })
    },
  },
  {
    name: 'a lease expires before its TTL is over',
    fault: /leaseRevoke/,
    async tell(story) {
      story.grant()
      await story.clock.advance(999)
      story.apply({ leaseRevoke: { ID: 5n } })
    },
  },
  {
    name: 'a lease expires less than its TTL after a renewal',
    fault: /leaseRevoke/,
    async tell(story) {
      story.grant()
      await story.clock.advance(500)
      story.begin({ kind: 'leaseKeepAlive', id: 5n })(renewed)
      await story.clock.advance(999)
      story.apply({ leaseRevoke: { ID: 5n } })
    },
  },
  {
    name: 'a lease is renewed after it has expired',
    fault: /leaseKeepAlive.* was answered/,
    async tell(story) {
      story.grant()
      await story.clock.advance(1000)
      story.apply({ leaseRevoke: { ID: 5n } })
      story.begin({ kind: 'leaseKeepAlive', id: 5n })(renewed)
    },
  },
]

for (const { name, fault, tell } of cases) {
  void test(`${fault === undefined ? 'accepted' : 'found'}: ${name}`, async () => {
    const check = async (): Promise<void> => {
      const story = new Story()
      await tell(story)
      story.history.finish()
    }
    await (fault === undefined ? check() : assert.rejects(check, { name: 'HistoryError', message: fault }))
  })
}
