// The basis of mechanisms that regularly request all objects from an HTTP API.
import { Api } from '../../core/cloud/api.ts'
import { orEnvironmentProxy, type HttpClientOptions } from '../../core/model/http-options.ts'
import type { Labels } from '../../core/model/labels.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import type { DiscoveryPorts, Mechanism } from './mechanism.ts'
import { refreshing } from './refresh.ts'

type Polled = Readonly<{ kind: string; refreshIntervalMs: number; http: HttpClientOptions }>

/**
 * A mechanism whose targets are one group, which `find` returns. If `find` throws, the last targets are kept.
 * @param find also gets `logins`, a second client for login requests. That client uses the proxy of the section, or
 * else the proxy that the environment names.
 * @param config the name of the scrape job or alertmanager entry, for metrics and logs.
 */
export function pollingApi(
  options: Polled,
  config: string,
  ports: DiscoveryPorts,
  find: (api: Api, logins: () => Api) => Promise<readonly Labels[]>,
): Mechanism {
  const { kind, refreshIntervalMs: intervalMs } = options
  const client = ports.http.client(options.http)
  let loginClient: HttpClient | null = null
  const logins = (): HttpClient => (loginClient ??= ports.http.client(orEnvironmentProxy(options.http)))
  const refresh = async (signal: AbortSignal) => {
    const by = (through: HttpClient): Api => new Api(through, ports.clock, intervalMs, ports.userAgent, signal)
    const targets = await find(by(client), () => by(logins()))
    return [{ source: kind, targets, labels: [] }]
  }
  const inner = refreshing({ name: kind, config, intervalMs, refresh }, ports)
  return {
    start: (emit) => inner.start(emit),
    stop: () => {
      inner.stop()
      void client.close()
      void loginClient?.close()
    },
  }
}
