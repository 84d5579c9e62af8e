// Loads the code of the status page when somebody first uses it, on this node or another. Until then, the page costs
// neither memory nor a timer.
import { isInUse, type StatusPageRecords } from '../../analysis/status-page/records.ts'
import { messageOf } from '../../core/base/errors.ts'
import { onFirstUse } from '../../core/base/first-use.ts'
import type { StatusPageDependencies } from './dependencies.ts'
import type { StatusPage } from './status-page.ts'

const retryMs = 10_000

export class LazyStatusPage {
  readonly #deps: StatusPageDependencies
  #page: StatusPage | null = null
  #state: 'waiting' | 'running' | 'stopped' = 'waiting'

  constructor(deps: StatusPageDependencies) {
    this.#deps = deps
    const { settings, services, updates }: StatusPageRecords = deps.statusPage
    for (const records of [settings, services, updates]) records.onMerge = () => this.#refresh()
  }

  /** To be called only while the server is ready. */
  readonly open = onFirstUse(async (): Promise<StatusPage> => {
    const { StatusPage: Page } = await import('./status-page.ts')
    this.#page = new Page(this.#deps)
    if (this.#state === 'stopped') await this.#page.stop()
    await this.#page.waitForTargets()
    return this.#page
  })

  /** To be called when the server is ready. */
  start(): void {
    this.#state = 'running'
    this.#deps.maintenance.onChange(() => this.#refresh())
    this.#refresh()
  }

  async stop(): Promise<void> {
    this.#state = 'stopped'
    await this.#page?.stop()
  }

  #refresh(): void {
    if (this.#state !== 'running' || !isInUse(this.#deps.statusPage)) return
    this.open().then(
      (page) => page.refresh(),
      (thrown: unknown) => {
        this.#deps.logger.error({ err: messageOf(thrown) }, 'Cannot load the status page. Retrying')
        this.#deps.clock.after(retryMs, () => this.#refresh())
      },
    )
  }
}
