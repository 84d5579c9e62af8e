// Runs the Alertmanager configurations that users have saved, on this node or on another, and checks new ones.
// The owner of a configuration is the tenant that it belongs to, or '' if it was saved without one.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { SavedRoutesData } from '../../../protocols/http/saved-routes.ts'
import type { Destinations } from '../../alerting/alertmanager/receivers/destinations.ts'
import { openTemplates } from '../../alerting/alertmanager/templates/templates.ts'
import type { RoutesChange, SavedRoutesBackend } from '../../web/api/alertmanager/config-routes.ts'
import { appendAll } from '../../core/base/append-all.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { parseSavedConfig, readSavedParts } from '../../config/alertmanager/saved-config.ts'
import type { DocumentStore } from '../../config/saved/store.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { printProblem } from '../../core/schema/problem.ts'
import type { Alertmanager } from '../../../actors/alertmanager/alertmanager.ts'
import type { Notices } from '../../alerting/alertmanager/storage-problems.ts'

export type SavedRoutesDependencies = Readonly<{
  store: DocumentStore
  alertmanager: Alertmanager
  /** Where saved receivers may connect. */
  destinations: Destinations
  clock: Clock
  logger: Logger
  /** Where problems are shown on the web pages. */
  notices: Notices
}>

/** The name of the document in the store. Each owner has one. */
const documentName = 'alertmanager'
const problemsShownMax = 10
/** Makes `#parse` accept receivers with any destination. */
const anyDestination = null
const invalidNotice = 'A saved configuration of the Alertmanager is invalid.'

export class SavedRoutes implements SavedRoutesBackend {
  readonly #deps: SavedRoutesDependencies
  /** The last version of each owner that was tried, and its problem if it could not be applied. */
  readonly #lastAttempts = new Map<string, Readonly<{ version: string; problem: string | null }>>()
  readonly stop: () => void

  constructor(deps: SavedRoutesDependencies) {
    this.#deps = deps
    this.#applyChanges()
    this.stop = deps.store.onChange(() => this.#applyChanges())
  }

  get(owner: string) {
    return this.#deps.store.get({ owner, name: documentName })
  }

  /** @param version the version to show; '' for the current one. The problems are always those of the current one. */
  describe(owner: string, version: string): SavedRoutesData {
    const { store, destinations } = this.#deps
    const current = this.get(owner)
    const text = version === '' ? current?.text : store.text({ owner, name: documentName }, version)

    // `conflict` is a message about a competing version, which another node has saved during a partition
    const problems = current?.conflict === undefined ? [] : [current.conflict]
    try {
      if (current !== null) appendAll(problems, this.#parse(current.text, destinations).warnings)
    } catch (thrown) {
      problems.push(messageOf(thrown))
    }

    return {
      parts: text === undefined ? null : readSavedParts(text).parts,
      version: current?.version ?? '',
      versions: store.versions({ owner, name: documentName }),
      destinations: destinations.patterns,
      problems,
    }
  }

  /** Checks and saves a configuration, and returns the new version. A `text` of null removes it. */
  async change({ text, ...change }: RoutesChange): Promise<string> {
    // Throws if the configuration is invalid
    if (text !== null) this.#parse(text, this.#deps.destinations)
    return this.#deps.store.change({ ...change, name: documentName, edit: () => text })
  }

  /**
   * Parses and validates a configuration with its templates. Throws BAD_REQUEST with the problems.
   * @param destinations where receivers may connect, or `anyDestination`.
   */
  #parse(text: string, destinations: Destinations | null): AlertmanagerConfig {
    const { alertmanager, clock } = this.#deps
    const { config, problems } = parseSavedConfig(text, alertmanager.options.matcherMode, destinations)
    if (config === null) {
      const lines = problems.slice(0, problemsShownMax).map(printProblem)
      throw new PromhiveError('BAD_REQUEST', lines.join('\n'))
    }

    const templates = openTemplates(config.saved!.templateFiles, clock)
    if (templates.kind === 'failed') throw new PromhiveError('BAD_REQUEST', `template_files: ${templates.message}`)
    return config
  }

  #applyChanges(): void {
    const { store, alertmanager, notices } = this.#deps

    // Stop the configurations that have been removed
    for (const owner of this.#lastAttempts.keys()) {
      if (this.get(owner) !== null) continue
      this.#lastAttempts.delete(owner)
      alertmanager.remove(owner)
    }

    // Apply the new versions
    const documents = store.list().filter((document) => document.name === documentName)
    for (const { owner, version, text } of documents) {
      if (this.#lastAttempts.get(owner)?.version === version) continue
      const problem = this.#tryApply(owner, text)
      this.#lastAttempts.set(owner, { version, problem })
    }

    const problems = [...this.#lastAttempts.values()].flatMap(({ problem }) => problem ?? [])
    if (problems.length === 0) notices.remove(invalidNotice)
    else notices.add(invalidNotice, problems, manualTopics.savedRoutes)
  }

  /**
   * Returns the problem, or null on success. A document from a node of another release may be invalid here. Then the
   * previous version keeps running.
   */
  #tryApply(owner: string, text: string): string | null {
    try {
      // Destinations are checked whenever a receiver connects, so one that is no longer allowed need not disable the
      // whole configuration
      this.#deps.alertmanager.apply(this.#parse(text, anyDestination), owner)
      return null
    } catch (thrown) {
      this.#deps.logger.error({ tenant: owner, err: messageOf(thrown) }, 'Cannot use a saved configuration')
      return `tenant ${JSON.stringify(owner)}: ${messageOf(thrown)}`
    }
  }
}
