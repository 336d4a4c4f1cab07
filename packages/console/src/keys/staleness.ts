import { computed } from '@preact/signals'
import { cluster } from '../cluster/cluster.ts'

/** Without a leader only serializable reads succeed, so the pages of keys use them and say so. */
export const mayBeStale = computed(
  () => cluster.value?.findings.some(({ kind }) => kind === 'noLeader') === true,
)
