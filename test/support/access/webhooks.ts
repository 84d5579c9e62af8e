// A receiver of notifications on loopback, and configurations that lead to it.
import { json } from 'node:stream/consumers'
import { Exporter } from '../exporter.ts'

export async function startWebhooks() {
  const notifications = []
  const server = await Exporter.start(async (request, response) => {
    notifications.push({ path: request.url, ...(await json(request)) })
    response.end()
  })
  const url = `http://${server.address}`
  /** An alertmanager.yml that sends each alert name to this path. */
  const config = (path, route = {}, more = {}) =>
    JSON.stringify({
      route: { receiver: 'team', group_by: ['alertname'], group_wait: '0s', ...route },
      receivers: [{ name: 'team', webhook_configs: [{ url: url + path }] }],
      ...more,
    })
  return {
    url,
    config,
    /** The same for Mimir's API. */
    document: (...options) => JSON.stringify({ alertmanager_config: config(...options) }),
    at: (path) => notifications.filter((one) => one.path === path),
    stop: () => server.stop(),
  }
}
