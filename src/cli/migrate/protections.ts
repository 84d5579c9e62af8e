// The steps that add two safeguards to a completed migration: blocking the old units, and the reminder to run
// `--finish`. They can be missing if release 0.7 made the migration, or if the package was removed and reinstalled.
import type { Host } from '../../core/ports/host.ts'
import { areOldUnitsBlocked } from './blocked-units.ts'
import { promhiveDirectories } from './directories.ts'
import { markAsCopy } from './old-data.ts'
import { inferCopied } from './older-records.ts'
import { enterPhase, oldUnitsText, type Migration } from './plan.ts'
import type { Step } from './steps.ts'
import { enablePromhive, stopOldServices } from './switching.ts'

export function missingProtections(host: Host, migration: Migration): Step[] {
  const { plan } = migration
  const blockingStep: Step = {
    title: `Keep ${oldUnitsText(plan)} from starting`,
    async run() {
      // With Restart=always, a unit may be waiting for Promhive's ports already
      await stopOldServices(host, plan)
      // This also writes the drop-ins that block the old units
      await enablePromhive(host, plan)
    },
  }
  const reminderStep: Step = {
    title: 'Let Promhive remind you of the old data before the disk is full',
    async run() {
      // `copied` lists the old data that Promhive has. It is undefined only if release 0.7 made the migration
      migration.copied = inferCopied(host, migration)
      await markAsCopy(host, plan, promhiveDirectories(host, plan).samples)
      // The phase is `moved` already. The call only saves `copied`
      enterPhase(host, migration, 'moved')
    },
  }

  const steps: Step[] = []
  if (!areOldUnitsBlocked(host, plan)) steps.push(blockingStep)
  if (migration.copied === undefined) steps.push(reminderStep)
  return steps
}
