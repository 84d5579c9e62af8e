// A receiver of remote writes under test, whose columns are recorded.
import { WriteReceiver, type WriteOutcome, type WriteReceiverOptions } from '../../src/ingest/receiver/remote-write.ts'
import { silentLogger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { RecordingAppender, type WireSeries } from './remote-write.ts'

export const nowMs = 1_700_000_000_000
export const v1 = 'prometheus.WriteRequest'
export const v2 = 'io.prometheus.write.v2.Request'

export function openReceiver(options: Partial<WriteReceiverOptions> = {}): {
  receiver: WriteReceiver
  appender: RecordingAppender
  metrics: MetricsRegistry
} {
  const appender = new RecordingAppender()
  const metrics = new MetricsRegistry()
  const receiver = new WriteReceiver({
    appender,
    nowMs: () => nowMs,
    logger: silentLogger,
    metrics,
    accepted: [v1, v2],
    typeAndUnitLabels: false,
    startTimestampZeros: false,
    seed: 1,
    ...options,
  })
  return { receiver, appender, metrics }
}

export async function metric(metrics: MetricsRegistry, name: string): Promise<number> {
  const family = (await metrics.gather()).find((f) => f.name === name)
  return family!.samples[0]!.value
}

export const up: WireSeries = {
  labels: [
    ['__name__', 'up'],
    ['job', 'a'],
  ],
  samples: [[1, nowMs]],
}
export const ok: WriteOutcome = { status: 204, message: '', retryAfterSeconds: 0, written: null }
