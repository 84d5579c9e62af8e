// The status page of a server: connects its parts, serves its API, and makes failures to publish visible.
import { dirname, resolve } from 'node:path'
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type {
  DestinationKind,
  Publication,
  StatusPageSettings,
  TargetFilter,
} from '../../../protocols/http/availability/status-page.ts'
import { findCheck, presentNameOf, targetOf } from '../../analysis/status-page/chosen-checks.ts'
import { pageHtml } from '../../analysis/status-page/files/page.ts'
import { Histories } from '../../analysis/status-page/histories.ts'
import { readListenAddress } from '../../analysis/status-page/input.ts'
import { Notes } from '../../analysis/status-page/notes.ts'
import { Observer, type Choices } from '../../analysis/status-page/observer.ts'
import type { Destination } from '../../analysis/status-page/publishing/destination.ts'
import { Ownership } from '../../analysis/status-page/publishing/ownership.ts'
import { Publisher, type Standing } from '../../analysis/status-page/publishing/publisher.ts'
import { StoredPage } from '../../analysis/status-page/publishing/stored-page.ts'
import type { ChosenCheck, UsedDestination } from '../../analysis/status-page/records.ts'
import { Services } from '../../analysis/status-page/services.ts'
import { PageSettings } from '../../analysis/status-page/settings.ts'
import { statusPageBucketFile } from '../../config/init-layout.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { errnoOf } from '../../core/base/file-errors.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { randomId } from '../../core/ports/random.ts'
import type {
  DestinationChanges,
  PageState,
  StatusPageBackend,
} from '../../web/api/prometheus/availability/status-page-routes.ts'
import { openDirectory, readDirectory } from './directory.ts'
import type { StatusPageDependencies } from './dependencies.ts'
import { PageListener } from './listener.ts'
import { sourcesOf } from './sources.ts'

const failureNotice = 'The status page cannot be published.'
/** How long a start waits for discovery, and how often it looks. */
const discoveryMsMax = 30_000
const discoveryPollMs = 100

export class StatusPage implements StatusPageBackend {
  readonly #deps: StatusPageDependencies
  readonly #choices: Choices
  readonly #histories: Histories
  readonly #observer: Observer
  readonly #publisher: Publisher
  readonly #bucketFile: string
  /** The lines of the notice, as they were last shown. */
  #shownFailures = ''

  constructor(deps: StatusPageDependencies) {
    const { clock, random, statusPage: records, settings } = deps
    const logger = deps.logger.child({ component: 'status page' })
    this.#deps = { ...deps, logger }
    this.#bucketFile = resolve(
      settings.flags['status-page.bucket-file'] || `${dirname(settings.configFile)}/${statusPageBucketFile}`,
    )

    const sources = sourcesOf(deps)
    const ports = { nowMs: () => clock.nowMs(), newId: () => randomId(random), targets: sources.targets }
    this.#choices = {
      settings: new PageSettings(records.settings, ports),
      services: new Services(records.services, ports),
      notes: new Notes(records.updates, ports),
    }
    this.#histories = new Histories(deps.backend.availability, clock)
    this.#observer = new Observer(this.#choices, sources, this.#histories, clock)
    this.#publisher = new Publisher({
      observe: () => this.#observer.observe(),
      destinations: () => this.#choices.settings.current,
      open: (kind, address) => this.#openDestination(kind, address),
      nodes: records.nodes,
      standing: () => this.#standing(),
      onResult: () => this.#showFailures(),
      clock,
      logger,
    })
    deps.metrics.collect(() => this.#metrics())
  }

  /** Until a started server has its targets and the changes of the other nodes, it would publish a wrong page. */
  async waitForTargets(): Promise<void> {
    const { clock, roles } = this.#deps
    const untilMs = clock.monotonicMs() + discoveryMsMax
    while (!roles().knowsTargets && clock.monotonicMs() < untilMs) await clock.sleep(discoveryPollMs)
    await roles().registry.catchingUp
  }

  refresh(): Promise<void> {
    return this.#publisher.refresh()
  }

  stop(): Promise<void> {
    this.#histories.stop()
    return this.#publisher.stop()
  }

  async state(): Promise<PageState> {
    const { settings, services, notes } = this.#choices
    const { services: shownServices } = await this.#observer.observe()
    const { title, link, logo, timezone } = settings.current
    const listed = (check: ChosenCheck) => {
      const { targets } = this.#deps.roles()
      const { job, instance, team } = presentNameOf(check, targets)
      return { job, instance, team, isGone: targetOf(check, targets) === undefined }
    }
    const warning = (what: string, problem: string | null): string[] =>
      problem === null ? [] : [`${what}: ${problem}`]
    return {
      settings: { title, link, logo, timezone },
      publications: this.#publications(),
      bucketFile: this.#bucketFile,
      services: services.list().map(({ id, name, checks }) => ({
        id,
        name,
        state: shownServices.find((shown) => shown.id === id)?.state ?? 'unknown',
        checks: checks.map(listed),
      })),
      notes: notes.list(),
      warnings: [
        ...warning('The states are unknown', this.#observer.problem),
        ...warning('The daily bars are missing or old', this.#histories.problem),
      ],
    }
  }

  async preview(): Promise<string> {
    return pageHtml(await this.#observer.observe())
  }

  changeSettings(changes: Partial<StatusPageSettings>): Promise<void> {
    return this.#change(({ settings }) => settings.change(changes))
  }

  changeDestinations({ listen, directory, bucket }: DestinationChanges): Promise<void> {
    return this.#change(async ({ settings }) => {
      const changes = {
        ...(listen !== undefined && { listen: listen && readListenAddress(listen) }),
        ...(directory !== undefined && { directory: directory && readDirectory(directory) }),
        ...(bucket !== undefined && { bucket }),
      }
      await this.#publisher.tryAndSave(changes, () => settings.setDestinations(changes))
    })
  }

  addService(name: string, targets: readonly string[], filter: TargetFilter): Promise<void> {
    const find = (target: string) => findCheck(target, filter, this.#deps.roles().targets)
    return this.#change(({ services }) => services.add(name, targets.map(find)))
  }

  renameService(service: string, name: string): Promise<void> {
    return this.#change(({ services }) => services.rename(service, name))
  }

  removeService(service: string, target: string, filter: TargetFilter): Promise<void> {
    return this.#change(({ services }) => {
      if (target === '') services.remove(service)
      else services.removeCheck(target, filter, service === '' ? services.list() : [services.require(service)])
    })
  }

  postNote(text: string, names: readonly string[]): Promise<void> {
    return this.#change(({ notes, services }) =>
      notes.post(
        text,
        names.map((name) => services.require(name).id),
      ),
    )
  }

  updateNote(id: string, text: string): Promise<void> {
    return this.#change(({ notes }) => notes.update(id, text))
  }

  endNote(id: string, text: string): Promise<void> {
    return this.#change(({ notes }) => notes.end(id, text))
  }

  removeNote(id: string): Promise<void> {
    return this.#change(({ notes }) => notes.remove(id))
  }

  /** Publishes also after an error, because a change applies even if the disk has refused it. */
  async #change(edit: (choices: Choices) => void | Promise<void>): Promise<void> {
    if (!this.#standing().isMember)
      throw new PromhiveError('UNAVAILABLE', 'this node is not a member of its hive: use another node')
    try {
      await edit(this.#choices)
    } catch (thrown) {
      if (errnoOf(thrown) === '') throw thrown
      const message = `the change applies, but a restart loses it until the server can save it: ${messageOf(thrown)}`
      throw new PromhiveError('UNAVAILABLE', message, {}, thrown)
    } finally {
      await this.refresh()
    }
  }

  async #openDestination(kind: DestinationKind, address: string): Promise<Destination> {
    const { settings, outside, clock, random, statusPage } = this.#deps
    const { node } = this.#standing()
    const newId = (): string => randomId(random)
    const ownership = new Ownership(kind, address, { records: statusPage.marks, node, clock, newId })
    if (kind === 'listen') return new PageListener(address, ownership)
    if (kind === 'directory')
      return new StoredPage(openDirectory(address, settings, outside.disk, node), ownership, clock)
    const { openPageBucket } = await import('./bucket.ts')
    return new StoredPage(await openPageBucket(this.#bucketFile, settings, { ...outside, clock }), ownership, clock)
  }

  #standing(): Standing {
    const { membership, roles } = this.#deps
    const { isMember, minoritySinceMs } = roles().registry
    const others = membership?.table.nodes.map(({ number }) => number).filter((node) => node !== membership.number)
    return {
      node: membership?.number ?? 0,
      isMember,
      isInMinority: minoritySinceMs !== null,
      liveNodes: (others ?? []).filter((node) => membership!.takesWork(node) && !membership!.isTakenOver(node)),
    }
  }

  /** Those of this node, and of the other live ones. */
  #publications(): Publication[] {
    const { node: own, liveNodes } = this.#standing()
    const usedBy = (node: number): readonly UsedDestination[] =>
      node === own ? this.#publisher.used : (this.#deps.statusPage.nodes.get(String(node))?.destinations ?? [])
    const nodeName = (node: number): string =>
      this.#deps.membership?.table.nodes.find(({ number }) => number === node)?.name ?? ''
    // A record may be behind the settings: its node has yet to remove the page, or has died and still counts as live
    const isShown = (used: UsedDestination): boolean => used.problem !== '' || this.#publisher.isWanted(used)
    return [own, ...liveNodes].flatMap((node) =>
      usedBy(node)
        .filter(isShown)
        .map(({ kind, address, problem }) => ({
          kind,
          address: kind === 'bucket' ? this.#bucketFile : address,
          node: nodeName(node),
          problem: problem || null,
        })),
    )
  }

  #metrics(): MetricFamily[] {
    const failing = this.#publisher.used.filter(({ problem }) => problem !== '').length
    const help = 'Number of destinations to which this server cannot publish the status page.'
    return [singleMetric('gauge', 'promhive_status_page_failing_destinations', help, failing)]
  }

  #showFailures(): void {
    const { notifications, logger } = this.#deps
    const failures = this.#publications().flatMap(({ node, problem }) =>
      problem === null ? [] : node === '' ? problem : `${node}: ${problem}`,
    )
    if (failures.join('\n') === this.#shownFailures) return
    this.#shownFailures = failures.join('\n')
    if (failures.length === 0) {
      notifications.remove(failureNotice)
      logger.info({}, 'Publishing the status page no longer fails')
    } else {
      notifications.add(failureNotice, failures, manualTopics.statusPage)
      logger.error({ err: failures.join('; ') }, 'Cannot publish the status page. Retrying')
    }
  }
}
