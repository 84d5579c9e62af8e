// The interface of all discovery mechanisms: after its start, a mechanism emits target groups until it is stopped.
import type { Logger } from '../../core/base/logger.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { Clouds } from '../../core/ports/clouds.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { Http } from '../../core/ports/http.ts'
import type { Keys } from '../../core/ports/keys.ts'
import type { Resolver } from '../../core/ports/resolver.ts'
import type { Sockets } from '../../core/ports/sockets.ts'
import type { Watcher } from '../../core/ports/watcher.ts'
import type { SharedWatches } from './kubernetes/shared.ts'
import type { DiscoveryMetrics } from './metrics.ts'

/** Runs one section, which is an entry of a list such as `dns_sd_configs`. */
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
  clouds: Clouds
  resolver: Resolver
  sockets: Sockets
  watcher: Watcher
  log: Logger
  metrics: DiscoveryMetrics
  userAgent: string
  /** The name of this machine. */
  hostname: string
  /** The watches of Kubernetes objects, which all jobs share. */
  kubernetes: SharedWatches
  /** Environment variables, such as KUBERNETES_SERVICE_HOST. */
  environment: Readonly<Record<string, string | undefined>>
  /**
   * Reports a problem to status pages. `about` is the affected part of the section, or `wholeSection`. `why` is null
   * once the problem is over.
   */
  trouble: (about: string, why: string | null) => void
}>

/** What a problem is about if it affects all of a section. */
export const wholeSection = ''
