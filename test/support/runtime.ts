// An actor runtime for a test: jitter from a seed, what actors failed of in a list.
import { ActorRuntime } from '../../actors/runtime/runtime.ts'
import { silentLogger, type Logger } from '../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../src/core/base/metrics.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import type { Clock } from '../../src/core/ports/clock.ts'

export function testRuntime(clock: Clock, metrics = new MetricsRegistry(), failures: string[] = []): ActorRuntime {
  const logger: Logger = {
    ...silentLogger,
    error: ({ actor, err }, message) => void failures.push(`${String(actor)}: ${message}: ${String(err)}`),
    child: () => logger,
  }
  return new ActorRuntime({ clock, random: seededRng(1), logger, metrics })
}
