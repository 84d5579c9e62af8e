// When a single node founds a hive, its remote write may have a backlog. The hive's log begins after these samples, so
// they are sent first if the endpoint takes them in time. That keeps them ahead of the samples of all other nodes.
import { MetricsRegistry } from '../../core/base/metrics.ts'
import type { Logger } from '../../core/base/logger.ts'
import { nodeClouds } from '../../core/ports/node/clouds/clouds.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { nodeKeys } from '../../core/ports/node/keys.ts'
import { RemoteWrite } from '../../storage/remote-write/manager.ts'
import { operations } from '../../storage/shards/shared/operations.ts'
import { buildInfo } from '../prometheus/build-info.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { Settings } from '../prometheus/settings.ts'
import type { Storage } from '../storage/storage.ts'

const pollEveryMs = 50

/** Returns whether all was sent. Like a shutdown, it waits at most for --storage.remote.flush-deadline. */
export async function sendRemoteWriteBacklog(
  { flags, dataDirectory }: Settings,
  { config }: Loaded,
  storage: Storage,
  logger: Logger,
): Promise<boolean> {
  const { log, workers } = storage
  const disk = nodeDisk()
  if (log === null || config.remoteWrite.length === 0) return true
  // Without saved positions, remote write has not run here, and has no backlog
  if (!disk.exists(`${dataDirectory}/promhive/remote-write/places.json`)) return true

  const userAgent = `Prometheus/${buildInfo.version}`
  const clock = nodeClock()
  const flushDeadlineMs = flags['storage.remote.flush-deadline']
  const remoteWrite = new RemoteWrite({
    log,
    // The labels of a shard's series, which records name only by numbers
    announced: (shard) => workers.requestOwner(shard, operations.announced, { shard }),
    // Which samples the shards have accepted
    decisions: workers.decisions,
    metadata: () => Promise.resolve([]),
    dataDirectory,
    disk,
    clock,
    http: nodeHttp({ environment: process.env, userAgent }),
    metrics: new MetricsRegistry(),
    logger,
    userAgent,
    environment: process.env,
    keys: nodeKeys(),
    clouds: nodeClouds(),
    flushDeadlineMs,
  })
  await remoteWrite.apply(config.remoteWrite, config.global.externalLabels)

  const deadlineMs = clock.monotonicMs() + flushDeadlineMs
  while (!remoteWrite.isCaughtUp && clock.monotonicMs() < deadlineMs) await clock.sleep(pollEveryMs)

  const { isCaughtUp } = remoteWrite
  await remoteWrite.stop()
  return isCaughtUp
}
