// Holds the configuration that a server works with: its files, plus the jobs and rules of Kubernetes resources
// ("monitors"), plus the rule groups that users have saved. It is applied to the parts of the server at the start and
// after each change. Changes are queued, so only one is applied at a time.
//
//   waiting ──begin──▶ inUse ──end──▶ ended        Reloads wait until `begin`, and are refused after `end`.
//
// A reload reads the files in time slices, so that it does not block the main thread. Nothing changes until all files
// have proved valid. `end` abandons a reload that has not reached that point.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { SliceQueue } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import { noteWork } from '../../core/base/thread/work.ts'
import { notices, type Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { MonitorsStatus } from '../../../protocols/http/monitor-responses.ts'
import { reloadProblems } from '../reload-problems.ts'
import { haveFilesChanged, type Loaded } from './configuration.ts'
import type { FollowedMonitors } from './monitors.ts'

/** `files` is the configuration as read from the disk. `effective` also has the resources and saved rule groups. */
export type Configuration = Readonly<{ files: Loaded; effective: Loaded }>

export type ConfigurationDependencies = Readonly<{
  /** The configuration that was read from the files at the start. */
  loaded: Loaded
  /** Reads the files again. @throws PromhiveError CONFIG_INVALID */
  read: (before: Loaded) => Steps<Loaded>
  /**
   * Gives a configuration to every part of the server.
   * @param before the files that were in use until now. At the start, this is the same object as `next.files`.
   */
  apply: (next: Configuration, before: Loaded) => Promise<void>
  /** Applies only jobs and rule groups, after Kubernetes resources or saved groups have changed. */
  applyJobsAndRules: (effective: Loaded) => Promise<void>
  /** Makes the changes that follow the addition of Kubernetes resources, such as adding saved groups. Default: none. */
  complete?: (loaded: Loaded) => Promise<Loaded>
  /** The path of the main configuration file, for the log. */
  file: string
  clock: Clock
  metrics: MetricsRegistry
  notifications: Pick<Notifications, 'add' | 'remove'>
  logger: Logger
}>

export class ConfigurationInUse {
  readonly #deps: ConfigurationDependencies
  #state: 'waiting' | 'inUse' | 'ended' = 'waiting'
  readonly #begun = Promise.withResolvers<void>()
  /** The tail of the queue: resolves when all changes that were queued so far have finished. */
  #queueTail: Promise<void> = this.#begun.promise
  /** Runs the reading of files in time slices. */
  readonly #fileReader: SliceQueue
  #current: Configuration
  /** A queued refresh that has not begun yet. Further calls of `refresh` share it, since it will see their changes. */
  #nextRefresh: Promise<void> | null = null
  #monitors: FollowedMonitors | null = null
  /** When a configuration was last applied; 0: never. */
  appliedMs = 0
  readonly #reloadSuccessful
  readonly #reloadTime

  constructor(deps: ConfigurationDependencies) {
    const { metrics, loaded } = deps
    this.#deps = deps
    this.#fileReader = new SliceQueue(deps.clock)
    this.#current = { files: loaded, effective: loaded }
    this.#reloadSuccessful = metrics.gauge(
      'prometheus_config_last_reload_successful',
      'Whether the last configuration reload attempt was successful.',
    )
    this.#reloadTime = metrics.gauge(
      'prometheus_config_last_reload_success_timestamp_seconds',
      'Timestamp of the last successful configuration reload.',
    )
  }

  get effective(): Loaded {
    return this.#current.effective
  }

  /** Adds the Kubernetes resources and the saved groups to the files. Throws if the server has begun to stop. */
  async #withAdditions(files: Loaded): Promise<Configuration> {
    const withMonitors = this.#monitors?.addTo(files) ?? files
    const effective = (await this.#deps.complete?.(withMonitors)) ?? withMonitors
    if (this.#hasEnded) throw new PromhiveError('UNAVAILABLE', 'the server is stopping')
    return { files, effective }
  }

  get #hasEnded(): boolean {
    return this.#state === 'ended'
  }

  /** Whether the last attempt to load the files has succeeded. */
  get isReloaded(): boolean {
    return this.#reloadSuccessful.value === 1
  }

  /** Null without --kubernetes.monitors. */
  monitors(): MonitorsStatus | null {
    return this.#monitors?.status() ?? null
  }

  /** Applies the configuration for the first time. */
  apply(): Promise<void> {
    return this.#apply(this.#current.files)
  }

  /** Starts to process queued reloads and changes of resources. */
  begin(): void {
    this.#state = 'inUse'
    this.#begun.resolve()
  }

  end(): void {
    this.#state = 'ended'
    this.#begun.resolve()
    this.#fileReader.stop()
    this.#monitors?.stop()
  }

  /** @param open starts to watch the Kubernetes resources. It must call `onChange` when they have changed. */
  followMonitors(open: (loaded: Loaded, onChange: () => Promise<void>) => FollowedMonitors): void {
    this.#monitors = open(this.#current.files, () => this.refresh())
  }

  /** Applies the current Kubernetes resources and saved groups, without reading the files again. */
  refresh(): Promise<void> {
    this.#nextRefresh ??= this.#enqueue(async () => {
      this.#nextRefresh = null
      if (this.#hasEnded) return
      try {
        this.#current = await this.#withAdditions(this.#current.files)
        await this.#deps.applyJobsAndRules(this.effective)
      } catch (thrown) {
        // A failure during the shutdown is ignored: the saved change takes effect at the next start
        if (!this.#hasEnded) throw thrown
      }
    })
    return this.#nextRefresh
  }

  /**
   * Applies the configuration file again. Rejects if something is wrong with it; then the configuration in use stays.
   */
  reload(): Promise<void> {
    return this.#enqueue(() => this.#reload())
  }

  /**
   * Returns a function that reloads if the files differ from the configuration in use.
   * After a failed reload, every call reloads again, as in Prometheus. The cause may be in a file that the
   * configuration in use does not list, so its repair would not be noticed as a change.
   * @param onChange is called before a change is loaded.
   */
  reloaderOfChanges(onChange: () => void): () => Promise<void> {
    return async () => {
      // Wait for a running reload, so that the files which it is about to apply do not count as changed
      await this.#queueTail
      if (this.isReloaded) {
        const hasChanged = await this.#fileReader.run(haveFilesChanged(this.#current.files)).catch(() => false)
        if (!hasChanged) return
        onChange()
      }
      this.#deps.logger.info({}, 'Configuration file change detected, reloading the configuration.')
      await this.reload().catch(() => {})
    }
  }

  #enqueue(change: () => Promise<void>): Promise<void> {
    const done = this.#queueTail.then(change)
    this.#queueTail = done.catch(() => {})
    return done
  }

  async #apply(loaded: Loaded): Promise<void> {
    const { apply, clock, logger } = this.#deps
    const next = await this.#withAdditions(loaded)
    await apply(next, this.#current.files)
    this.#current = next
    // The jobs of Kubernetes resources inherit from the `global` section, which may have changed
    this.#monitors?.inherit(loaded)
    this.appliedMs = clock.nowMs()
    this.#reloadSuccessful.set(1)
    this.#reloadTime.set(this.appliedMs / 1000)
    for (const warning of loaded.warnings) logger.warn({}, warning)
  }

  async #reload(): Promise<void> {
    const { read, file, clock, notifications, logger } = this.#deps
    if (this.#state !== 'inUse') throw new PromhiveError('UNAVAILABLE', 'cannot reload: the server is not ready')

    const startedMs = clock.monotonicMs()
    // `noteWork` names the work for the report of a blocked event loop. It is repeated below, because other work runs
    // between the slices
    noteWork('reload')
    try {
      const loaded = await this.#fileReader.run(read(this.#current.files))
      noteWork('reload')
      await this.#apply(loaded)
      notifications.remove(notices.reloadFailed)
      const totalDuration = `${Math.round(clock.monotonicMs() - startedMs)}ms`
      logger.info({ filename: file, totalDuration }, 'Completed loading of configuration file')
    } catch (thrown) {
      if (this.#hasEnded) throw thrown
      this.#reloadSuccessful.set(0)
      notifications.add(notices.reloadFailed, reloadProblems(thrown), manualTopics.reloadFailed)
      logger.error({ err: messageOf(thrown) }, 'Error reloading config')
      throw thrown
    }
  }
}
