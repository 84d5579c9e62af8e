// The steps of `promhive migrate` from the old services (Prometheus and Alertmanager) to Promhive. In the phase
// `copying`, their data is copied. In `checking`, Promhive starts and is compared with `migration.before`, the last
// observation of the old services.
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { PromhiveError } from '../../base/errors.ts'
import { dataDirectory } from '../init/setup.ts'
import { sleep, toolPorts } from '../tool/tool-io.ts'
import { transferAlertmanagerState } from './alertmanager-state.ts'
import { differencesOf, untriedCount } from './differences.ts'
import { observe } from './observation.ts'
import { enterPhase, oldUnitsText, ownUnit, type MigrateFlags, type Migration, type Plan } from './plan.ts'
import { copyBlocks, copyRest } from './samples.ts'
import { startPromhive, stopOld } from './switching.ts'
import { asUser, run } from './system.ts'
import { say, type Step } from './terminal.ts'

const { clock } = toolPorts
const discoveryMs = 20_000
const comparisonMsMax = 3 * 60_000
/** After a longer interruption, differences are more likely to be real changes than faults of the move. */
const observationAgeMsMax = 3_600_000
const shownDifferencesMax = 20

/** The steps that remain in this phase. */
export function moveSteps(migration: Migration, options: MigrateFlags): Step[] {
  const { plan } = migration
  const { prometheus, alertmanager, account } = plan

  const copying: Step[] = [
    {
      title: `Copy the blocks to ${dataDirectory}`,
      async run() {
        enterPhase(migration, 'copying')
        await run(['install', '-d', '-m', '750', '-o', String(account.uid), '-g', String(account.gid), dataDirectory])
        asUser(account, () => copyBlocks(prometheus.dataDirectory, dataDirectory))
      },
    },
    {
      title: `Stop ${oldUnitsText(plan)}`,
      async run() {
        // Observe again, because the confirmation and the copying may have taken long. After an interruption the
        // services may be down, and the earlier observation stays
        migration.before = await observe(plan).catch(() => migration.before)
        // The phase is the same, but this saves the observation
        enterPhase(migration, 'copying')
        await stopOld(plan)
      },
    },
    {
      title: `Copy the newest samples${alertmanager ? ', the silences and the notification log' : ''}`,
      run() {
        asUser(account, () => copyRest(prometheus.dataDirectory, dataDirectory))
        if (alertmanager)
          transferAlertmanagerState(alertmanager, { account, dataDirectory: `${dataDirectory}/alertmanager` }, say)
        writeFiles(plan)
        enterPhase(migration, 'checking')
      },
    },
  ]

  const checking: Step[] = [
    {
      title: `Start ${ownUnit}, and enable it instead of the old services`,
      run: () => startPromhive(plan),
    },
    {
      title: 'Compare targets, rules, silences and old samples; if they differ, start the old services again',
      async run() {
        await compare(migration, options)
        enterPhase(migration, 'moved')
      },
    },
  ]
  if (migration.phase === 'copying') return [...copying, ...checking]
  return [{ title: 'Make sure that the old services are stopped', run: () => stopOld(plan) }, ...checking]
}

function writeFiles({ files }: Plan): void {
  for (const { path, text, mode } of files) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text, { mode, flush: true })
    toolPorts.disk.syncDirectory(dirname(path))
  }
}

async function compare({ plan, before }: Migration, { acceptDifferences }: MigrateFlags): Promise<void> {
  // Two intervals, so that one failed scrape does not undo the move
  const waitMs = Math.min(discoveryMs + 2 * before.intervalMsMax, comparisonMsMax)
  say(`Promhive is monitoring. Waiting up to ${Math.ceil(waitMs / 1000)} s for its first scrapes and evaluations.`)
  const deadlineMs = clock.monotonicMs() + waitMs

  let after = await observe(plan, before)
  // A target shows its health shortly before its samples are visible, so the result must hold twice in a row
  for (let agreements = 0; agreements < 2 && clock.monotonicMs() < deadlineMs;) {
    await sleep(2_000)
    after = await observe(plan, before)
    agreements = differencesOf(before, after).length + untriedCount(after) === 0 ? agreements + 1 : 0
  }

  if (untriedCount(after) > 0)
    say(`Targets and rules that have not run yet, and whose results were not compared: ${untriedCount(after)}.`)
  const differences = differencesOf(before, after)
  if (differences.length === 0) {
    const silences = before.silences.filter(({ isExpired }) => !isExpired)
    say(
      `As before: targets ${before.targets.length}, rules ${before.rules.length}, silences ${silences.length}, old results ${before.oldResults.length}.`,
    )
    return
  }

  for (const difference of differences.slice(0, shownDifferencesMax)) say(`  - ${difference}`)
  if (differences.length > shownDifferencesMax) say(`  … and ${differences.length - shownDifferencesMax} more.`)
  if (after.atMs - before.atMs > observationAgeMsMax)
    say('The old services were last seen over an hour ago, so this does not undo the move.')
  else if (!acceptDifferences)
    throw new PromhiveError(
      'UNAVAILABLE',
      'Promhive differs from the old services. If you expect that, give --accept-differences.',
    )
}
