// Reads the routing of a running Alertmanager. Of its receivers only names and `send_resolved` are read, so that it may
// be of any version.
import { routingOutline } from '../../alerting/alertmanager/routing/outline.ts'
import { parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { HttpClient, HttpRequest } from '../../core/ports/http.ts'
import type { Routing } from './notification-replay.ts'

const statusBytesMax = 16 << 20

/** Rejects if the routes cannot be read. @param url the URL of /api/v2/status or of /api/promhive/routes. */
export async function runningRoutes(
  url: string,
  client: HttpClient,
  options: Pick<HttpRequest, 'timeoutMs' | 'headers' | 'signal'>,
): Promise<Pick<Routing, 'config' | 'receivers'>> {
  const { status, body } = await client.request({ ...options, method: 'GET', url, bodyBytesMax: statusBytesMax })
  if (status !== 200) throw new Error(`it responds with status ${status}`)
  const { receivers, ...sections } = parseOutline(new TextDecoder().decode(body))

  // Parse the routes with receivers that have only a name. JSON is valid YAML.
  const text = JSON.stringify({ ...sections, receivers: receivers.map(({ name }) => ({ name })) })
  const noFileName = ''
  const { config, problems } = parseAlertmanagerConfig(text, noFileName)
  if (config === null) throw new Error(`${problems[0]!.path}: ${problems[0]!.message}`)
  return { config, receivers }
}

/** Returns the sections of the configuration that affect routing. */
function parseOutline(body: string): ReturnType<typeof routingOutline> {
  try {
    // /api/v2/status has the configuration in a field. For /api/promhive/routes, the whole body is the configuration.
    const response = JSON.parse(body) as { config?: { original: string } }
    return routingOutline(response.config?.original ?? body)
  } catch (thrown) {
    throw new Error('its response has no configuration', { cause: thrown })
  }
}
