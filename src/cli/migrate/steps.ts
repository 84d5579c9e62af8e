// Shows the steps of `promhive migrate`, asks for confirmation, and runs them.
import { PromhiveError } from '../../core/base/errors.ts'
import { isYes } from '../init/dialog.ts'
import type { Context } from './context.ts'
import type { MigrateFlags } from './plan.ts'

export type Step = Readonly<{ title: string; run: () => Promise<void> | void }>

/** Returns false for a dry run, and throws if the user declines. */
export async function confirm(
  { print, ask }: Context,
  steps: readonly Step[],
  { dryRun, yes, finish }: MigrateFlags,
): Promise<boolean> {
  const numberedTitles = steps.map(({ title }, i) => `  ${i + 1}. ${title}\n`)
  print(`\nThe plan:\n${numberedTitles.join('')}`)
  if (dryRun) {
    print('This was a dry run: nothing was changed.')
    return false
  }
  if (yes) return true

  // The default answer is no only for --finish, which cannot be undone
  const answer = await ask('Go ahead?', finish ? 'no' : 'yes')
  if (!isYes(answer)) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
  return true
}

export async function runSteps({ print }: Context, steps: readonly Step[]): Promise<void> {
  for (const step of steps) {
    print(`==> ${step.title}`)
    await step.run()
  }
}
