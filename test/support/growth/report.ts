// The table that a hive under load prints: a row for each step, and below it what was observed.
import type { Usage } from './meter.ts'
import type { Observations } from './observations.ts'

const columns = [
  ['step', 14],
  ['seconds', 7],
  ['samples', 10],
  ['CPU s per million: nodes + NATS (load)', 0],
  ['peak MiB: nodes + NATS', 0],
  ['network B per sample', 0],
  ['write ms: median, 99 %, worst', 0],
  ['behind s', 0],
  ['longest task ms', 0],
] as const

function row(cells: readonly string[]): string {
  const padded = columns.map(([title, width], i) =>
    i === 0 ? cells[i].padEnd(width) : cells[i].padStart(Math.max(width, title.length)),
  )
  return padded.join(' | ')
}

export const heading = row(columns.map(([title]) => title))

export const counted = (counts: ReadonlyMap<string, number>): string[] =>
  Array.from(counts, ([text, count]) => (count === 1 ? text : `${text} (${count} times)`))

export function printStep(step: string, usage: Usage, observed: Observations, longestTaskMs: number): string {
  const { seconds, cpuSeconds, peakMebibytes, loopbackBytes } = usage
  const { samples, sentBytes, behindMs } = observed
  const ifWritten = (text: string): string => (samples === 0 ? '-' : text)
  const perMillion = (used: number): string => ((used * 1e6) / samples).toFixed(1)
  const writesMs = observed.writesMs.toSorted((a, b) => a - b)
  const quantile = (share: number): number => Math.round(writesMs[Math.floor(share * (writesMs.length - 1))])

  const figures = row([
    step,
    seconds.toFixed(0),
    String(samples),
    ifWritten(`${perMillion(cpuSeconds.nodes)} + ${perMillion(cpuSeconds.nats)} (${perMillion(cpuSeconds.load)})`),
    `${peakMebibytes.nodes.toFixed(0)} + ${peakMebibytes.nats.toFixed(0)}`,
    ifWritten(((loopbackBytes - sentBytes) / samples).toFixed(0)),
    ifWritten([0.5, 0.99, 1].map(quantile).join(', ')),
    ifWritten((behindMs / 1000).toFixed(1)),
    longestTaskMs.toFixed(0),
  ])
  const notes = counted(observed.notes).map((text) => `    ${text}`)
  const problems = counted(observed.problems).map((text) => `    PROBLEM: ${text}`)
  return [figures, ...notes, ...problems].join('\n')
}
