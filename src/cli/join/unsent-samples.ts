// Waits for the backlog of a single server's remote write, because the other nodes of a hive would overtake it.
// It reads the files of the running server, and so needs no login.
import { viewLog } from '../../../cluster/embedded/log-open.ts'
import { silentLogger } from '../../core/base/logger.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Host } from '../../core/ports/host.ts'
import { shardsOf } from '../../storage/data-directory/layout.ts'
import { PositionsFile } from '../../storage/remote-write/positions-file.ts'
import { lowestOffset } from '../../storage/remote-write/positions.ts'
import type { ToolIo } from '../tool/tool-io.ts'

const pollEveryMs = 1_000
/** Without a backlog, the progress is stored within about ten seconds. */
const waitMsMax = 60_000

/** Returns the endpoints that still lack some of the samples which the server had at the time of the call. */
export async function waitForRemoteWrite(
  host: Pick<Host, 'disk' | 'sleep'>,
  dataDirectory: string,
  io: Pick<ToolIo, 'print' | 'flush'>,
): Promise<string[]> {
  const shards = shardsOf(host.disk, dataDirectory)
  const positions = new PositionsFile(host.disk, dataDirectory, silentLogger)
  if (shards === null || positions.read(shards).size === 0) return []

  io.print('Waiting until remote write has sent its samples …')
  io.flush()
  const ends = await logEnds(host.disk, dataDirectory, shards)
  for (let waitedMs = 0; ; waitedMs += pollEveryMs) {
    const lagging = [...positions.read(shards)].filter(([, { done }]) =>
      ends.some((end, shard) => lowestOffset(done, shard) <= end),
    )
    if (lagging.length === 0 || waitedMs >= waitMsMax) return lagging.map(([key]) => redactUrl(key))
    await host.sleep(pollEveryMs)
  }
}

/** The offset of the last record of each shard. */
async function logEnds(disk: Disk, dataDirectory: string, shards: number): Promise<number[]> {
  const noPause = (): Promise<void> => Promise.resolve()
  const log = await viewLog(disk, `${dataDirectory}/promhive/log`, noPause)
  for (const { file } of log.segments) file.close()
  return Array.from({ length: shards }, (_, shard) => log.shards.get(shard)?.last ?? 0)
}
