// Output and confirmation for `promhive migrate`. No server runs during a part of a migration, so neither a lost
// terminal nor a single Ctrl-C may end the command.
import { writeSync } from 'node:fs'
import { PromhiveError } from '../../base/errors.ts'
import { terminalDialog } from '../init/dialog.ts'
import { forTerminal } from '../tool/terminal-text.ts'
import type { MigrateFlags } from './plan.ts'

export type Step = Readonly<{ title: string; run: () => Promise<void> | void }>

export function say(text: string): void {
  try {
    writeSync(1, forTerminal(`${text}\n`))
  } catch {
    // The terminal is gone, but the migration must continue
  }
}

/** Shows the steps, and asks. Returns false for a dry run, and throws if the user declines. */
export async function confirm(steps: readonly Step[], { dryRun, yes }: MigrateFlags): Promise<boolean> {
  say(`\nThe plan:\n${steps.map(({ title }, i) => `  ${i + 1}. ${title}\n`).join('')}`)
  if (dryRun) say('This was a dry run: nothing was changed.')
  if (dryRun || yes) return !dryRun

  const dialog = terminalDialog(process.stdout, () => {}, 'Nothing was changed. In a script, give --yes')
  const answer = await dialog.ask('Go ahead?', 'yes').finally(() => dialog.close())
  if (!/^y/i.test(answer)) throw new PromhiveError('BAD_REQUEST', 'Nothing was changed.')
  return true
}

export function outliveTerminal(): void {
  process.on('SIGHUP', () => {})
  process.once('SIGINT', () =>
    say('\nTo stop now may leave you without monitoring until you repeat the command. Ctrl-C again stops it.'),
  )
}

export async function runSteps(steps: readonly Step[]): Promise<void> {
  for (const step of steps) {
    say(`==> ${step.title}`)
    await step.run()
  }
}
