// The basis of mechanisms that regularly request all objects from an HTTP API.
import { Api } from '../../core/cloud/api.ts'
import { orEnvironmentProxy, type HttpClientOptions } from '../../core/model/http-options.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { DiscoveryPorts, Mechanism } from './mechanism.ts'
import { refreshing } from './refresh.ts'

type PollingOptions = Readonly<{ kind: string; refreshIntervalMs: number; http: HttpClientOptions }>

/**
 * A mechanism whose targets are one group, which `findTargets` returns. If that throws, the last targets are kept.
 * @param configName the name of the scrape job or alertmanager entry, for metrics and logs.
 * @param findTargets also gets `loginApi`, a second client for login requests. That client uses the proxy of the
 * section, or else the proxy that the environment names.
 */
export function pollingApi(
  options: PollingOptions,
  configName: string,
  ports: DiscoveryPorts,
  findTargets: (api: Api, loginApi: () => Api) => Promise<readonly Labels[]>,
): Mechanism {
  const { kind, refreshIntervalMs: intervalMs } = options
  const client = ports.http.client(options.http)
  let loginClient: HttpClient | null = null

  const refresh = async (signal: AbortSignal) => {
    const timeoutMs = intervalMs
    const createApi = (httpClient: HttpClient): Api =>
      new Api(httpClient, ports.clock, timeoutMs, ports.userAgent, signal)
    const loginApi = (): Api => {
      loginClient ??= ports.http.client(orEnvironmentProxy(options.http))
      return createApi(loginClient)
    }
    const targets = await findTargets(createApi(client), loginApi)
    return [{ source: kind, targets, labels: [] }]
  }

  const poller = refreshing({ name: kind, config: configName, intervalMs, refresh }, ports)
  return {
    start: (emit) => poller.start(emit),
    stop: () => {
      poller.stop()
      void client.close()
      void loginClient?.close()
    },
  }
}
