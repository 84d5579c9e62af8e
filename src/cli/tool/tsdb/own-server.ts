// The running Promhive that gets an import, or whose imported history is repaired.
import { parse } from 'yaml'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { divideSelector } from '../../../storage/offline/import/divide-selector.ts'
import { RemoteReadSource } from '../../../storage/offline/import/remote-read-source.ts'
import type { RunDependencies } from '../../../storage/offline/import/runs.ts'
import { storedSelectors, storedSource } from '../../../storage/offline/import/server-source.ts'
import type { Selector } from '../../../storage/offline/import/source.ts'
import type { WindowDependencies } from '../../../storage/offline/import/windows.ts'
import { ApiClient, serverOf, type ApiServer } from '../api-client.ts'
import type { ToolIo } from '../tool-io.ts'
import { gunzip, type ImportPorts } from './import-ports.ts'
import type { ImportReport } from './import-report.ts'

/** What a `WindowReader` needs to read stored series. */
export type StoredSeries = Readonly<{ selectors: readonly Selector[]; deps: WindowDependencies }>

export class OwnServer {
  readonly api: ApiClient
  readonly url: string
  readonly #client: HttpClient
  readonly #ports: ImportPorts

  constructor(server: ApiServer, ports: ImportPorts, io: ToolIo) {
    const { base, options } = serverOf(server, io)
    this.api = new ApiClient(server, ports.http, io)
    this.url = base
    this.#client = ports.http.client(options)
    this.#ports = ports
  }

  /** The `data` of a response of /api/v1/status/. */
  async status(name: 'config' | 'flags' | 'runtimeinfo'): Promise<Readonly<Record<string, string | undefined>>> {
    try {
      return (await this.api.request('GET', `/api/v1/status/${name}`)).data as Record<string, string>
    } catch (thrown) {
      throw new PromhiveError('UNAVAILABLE', `cannot read the server ${this.url}: ${messageOf(thrown)}`, {}, thrown)
    }
  }

  async externalLabelNames(): Promise<string[]> {
    const { yaml = '' } = await this.status('config')
    const config = parse(yaml) as { global?: { external_labels?: object } } | null
    return Object.keys(config?.global?.external_labels ?? {})
  }

  /** @param selectors empty for all series. */
  async storedSeries(
    selectors: readonly Selector[],
    runDeps: RunDependencies,
    { onReceived, onRead, onRetry, onRefusal }: ImportReport,
  ): Promise<StoredSeries> {
    const callbacks = { onReceived, onRead, onRetry, onRefusal }
    const deps = { ...this.#ports, ...runDeps, ...callbacks, client: this.#client, headers: {}, gunzip }
    const source = storedSource(new RemoteReadSource(`${this.url}/api/v1/read`, deps))
    const address = { base: this.url, search: '' }
    return {
      selectors: storedSelectors(
        selectors.length > 0 ? selectors : [source.allSeries],
        await this.externalLabelNames(),
      ),
      deps: { ...deps, source, divideSelector: (selector, range) => divideSelector(selector, range, address, deps) },
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.api.close(), this.#client.close()])
  }
}
