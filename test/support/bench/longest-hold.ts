// Reads the measurements of hold-watch.cjs.
import { fileURLToPath } from 'node:url'
import { until } from '../processes.ts'

/** For NODE_OPTIONS. */
export const holdWatchOption = `--require=${JSON.stringify(fileURLToPath(new URL('hold-watch.cjs', import.meta.url)))}`

/** The longest hold since the last call. */
export async function longestHoldMs({ pid, log }: Readonly<{ pid: number; log: () => string }>): Promise<number> {
  const from = log().length
  process.kill(pid, 'SIGUSR2')
  const find = () => /longest hold: (\d+) ms/.exec(log().slice(from))
  await until('the longest hold is printed', async () => find() !== null)
  return Number(find()[1])
}
