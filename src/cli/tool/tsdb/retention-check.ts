// For commands that add samples to a data directory: refuses or warns if the server's retention will remove them.
import { PromhiveError } from '../../../core/base/errors.ts'
import { printUtcDate } from '../../../core/base/time/text.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { printDuration } from '../../../core/model/duration.ts'
import { readStatedRetention, removalWarnings } from '../../../storage/retention/stated-retention.ts'
import { oneLine } from '../terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool-io.ts'

/** `oldestMs` is the time of the oldest added sample. */
type AddedSamples = Readonly<{ dataDirectory: string; oldestMs: number; force: boolean }>

/** Samples may exceed the retention by this much, so that a command that fills the retention can be repeated. */
const toleranceMs = dayMs

/** Throws BAD_REQUEST unless `force` is set. Does nothing unless a server has run in the directory. */
export function checkAgainstRetention(
  { dataDirectory, oldestMs, force }: AddedSamples,
  io: Pick<ToolIo, 'printError'>,
): void {
  const retention = readStatedRetention(toolPorts.disk, dataDirectory)
  if (retention === null) return

  const nowMs = toolPorts.clock.nowMs()
  const keptFromMs = retention.timeMs > 0 ? nowMs - retention.timeMs : -Infinity
  if (!force && oldestMs < keptFromMs - toleranceMs)
    throw new PromhiveError(
      'BAD_REQUEST',
      `the server's retention is ${printDuration(retention.timeMs)}, so it would at once remove the samples from ` +
        `before ${printUtcDate(keptFromMs)}. Raise the retention and reload, leave these samples out, or give --force`,
    )

  for (const warning of removalWarnings(retention, { oldestMs, nowMs })) io.printError(`WARNING: ${oneLine(warning)}`)
}
