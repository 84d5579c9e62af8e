// For commands that add samples to a data directory: warns if the server's retention will remove these samples.
import { removalWarningsIn } from '../../../storage/retention/stated-retention.ts'
import { oneLine } from '../terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool-io.ts'

/** `oldestMs` is the time of the oldest added sample. Prints nothing unless a server has run in the directory. */
export function warnOfRetention(dataDirectory: string, oldestMs: number, io: Pick<ToolIo, 'printError'>): void {
  const addition = { oldestMs, nowMs: toolPorts.clock.nowMs() }
  for (const warning of removalWarningsIn(toolPorts.disk, dataDirectory, addition))
    io.printError(`WARNING: ${oneLine(warning)}`)
}
