// Judges the runs of the release check, and makes a table of them.
import type { Step } from './steps.ts'

export type Verdict = Readonly<{
  outcome: 'passed' | 'failed' | 'incomplete' | 'could not run' | 'unfinished'
  detail: string
  /** Names with versions. */
  peers?: readonly string[]
}>
export type Run = Verdict & Readonly<{ step: string; commit: string; command: string; startMs: number; endMs: number }>

/**
 * Adds up the lines of support/runner/summary-reporter.ts. The exit code alone would let a run pass whose tests were
 * skipped.
 */
export function verdictOf(isSuccess: boolean, log: string, maySkip: boolean): Verdict {
  const lines = [...log.matchAll(/^(\d+) passed, (\d+) failed, (\d+) skipped$/gm)]
  const [passed, failed, skipped] = [1, 2, 3].map((group) => lines.reduce((sum, line) => sum + Number(line[group]), 0))
  const detail = `${passed} passed, ${failed} failed, ${skipped} skipped`
  if (!isSuccess || failed > 0) return { outcome: 'failed', detail }
  if (passed === 0) return { outcome: 'could not run', detail }
  return { outcome: skipped > 0 && !maySkip ? 'incomplete' : 'passed', detail }
}

/** The latest run of a step on this commit, or else on any other. */
export function latestRun(
  { name, partOf }: Pick<Step, 'name' | 'partOf'>,
  runs: readonly Run[],
  commit: string,
): Run | undefined {
  // If the including step has failed since its pass, this step may be the cause
  const whole = partOf === undefined ? undefined : latestRun({ name: partOf }, runs, commit)
  const own = runs.filter((run) => run.step === name || (run === whole && run.outcome === 'passed'))
  own.sort((a, b) => b.startMs - a.startMs)
  return own.find((run) => run.commit === commit) ?? own[0]
}

export function hasPassed(step: Step, runs: readonly Run[], commit: string): boolean {
  const run = latestRun(step, runs, commit)
  return run?.commit === commit && run.outcome === 'passed'
}

function cellsOf(step: Step, runs: readonly Run[], commit: string): string[] {
  const run = latestRun(step, runs, commit)
  if (run === undefined) return [step.name, 'not run', '', '', '']
  const first = [step.name, run.outcome, run.commit.slice(0, 8) + (run.commit === commit ? '' : ' (other)')]
  // Repeating a step until it passes must not hide its failures, or a hang
  const earlier = ['failed', 'unfinished'].flatMap((outcome) => {
    const { length } = runs.filter(
      (one) => one !== run && one.step === step.name && one.commit === run.commit && one.outcome === outcome,
    )
    return length === 0 ? [] : [`earlier ${outcome} runs: ${length}`]
  })
  if (run.step !== step.name) return [...first, '', [`as part of ${run.step}`, ...earlier].join('; ')]
  const seed = /SEED=(\d+)/.exec(run.command)?.[1]
  const notes = [run.detail, seed && `seed ${seed}`, ...earlier, run.peers?.join(', ')]
  return [...first, ((run.endMs - run.startMs) / 60_000).toFixed(1), notes.filter(Boolean).join('; ')]
}

/** In Markdown. */
export function tableOf(steps: readonly Step[], runs: readonly Run[], commit: string): string {
  const header = ['step', 'result', 'commit', 'minutes', 'details']
  const rows = [header, header.map(() => '---'), ...steps.map((step) => cellsOf(step, runs, commit))]
  // The details of one step can be wider than a terminal, so that column is not padded
  const widths = header.map((title, i) => (title === 'details' ? 0 : Math.max(...rows.map((row) => row[i].length))))
  const lines = rows.map((row) => `| ${row.map((cell, i) => cell.padEnd(widths[i])).join(' | ')} |`)
  const passed = steps.filter((step) => hasPassed(step, runs, commit))
  return `${lines.join('\n')}\n\n${passed.length} of ${steps.length} steps have passed on ${commit}`
}
