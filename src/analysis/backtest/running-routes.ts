// Reads the routing of a running Alertmanager. Of its receivers only names and `send_resolved` are read, so that it may
// be of any version.
import { routingOutline } from '../../alerting/alertmanager/routing/outline.ts'
import { decodeJsonText } from '../../core/base/text-file.ts'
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
  const { receivers, ...sections } = outlineOf(decodeJsonText(body))
  // Parse the routes with receivers that have only a name. JSON is valid YAML, and '' is the name of the file.
  const { config, problems } = parseAlertmanagerConfig(
    JSON.stringify({ ...sections, receivers: receivers.map(({ name }) => ({ name })) }),
    '',
  )
  if (config === null) throw new Error(`${problems[0]!.path}: ${problems[0]!.message}`)
  return { config, receivers }
}

/** The sections that affect routing. /api/v2/status has the configuration in a field; otherwise the body is it. */
function outlineOf(body: string): ReturnType<typeof routingOutline> {
  try {
    return routingOutline((JSON.parse(body) as { config?: { original: string } }).config?.original ?? body)
  } catch (thrown) {
    throw new Error('its response has no configuration', { cause: thrown })
  }
}
