import type { Target } from '../commands/command-line.ts'
import { commandTarget } from '../session/command-target.ts'
import { v2User } from './calls.ts'

/** As `commandTarget`, with the user of API 2. */
export function v2Target(): Target {
  return { ...commandTarget(), user: v2User.value?.name }
}
