// The interface of all discovery mechanisms: after its start, a mechanism emits target groups until it is stopped.
import type { Logger } from '../base/logger.ts'
import type { TargetGroup } from '../model/target-group.ts'
import type { Clock } from '../ports/clock.ts'
import type { Disk } from '../ports/disk.ts'
import type { Http } from '../ports/http.ts'
import type { Keys } from '../ports/keys.ts'
import type { Resolver } from '../ports/resolver.ts'
import type { Sockets } from '../ports/sockets.ts'
import type { Watcher } from '../ports/watcher.ts'
import type { SharedWatches } from './kubernetes/shared.ts'
import type { DiscoveryMetrics } from './metrics.ts'

export interface Mechanism {
  /** Emits changed groups. A group replaces the earlier one with the same source; an empty group removes it. */
  start(emit: (groups: readonly TargetGroup[]) => void): void
  stop(): void
}

export type DiscoveryPorts = Readonly<{
  clock: Clock
  disk: Disk
  http: Http
  keys: Keys
  resolver: Resolver
  sockets: Sockets
  watcher: Watcher
  log: Logger
  metrics: DiscoveryMetrics
  userAgent: string
  /** The name of this machine. */
  hostname: string
  kubernetes: SharedWatches
  /** Environment variables, such as KUBERNETES_SERVICE_HOST. */
  environment: Readonly<Record<string, string | undefined>>
  /**
   * Reports a problem to status pages: `about` is the affected part of the section, '' for the whole.
   * An empty `why` means that the problem is over.
   */
  trouble: (about: string, why: string) => void
}>
