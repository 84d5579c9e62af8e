// Creates a Kubernetes event for a resource that cannot be used, which `kubectl describe` shows.
// All nodes of a hive give the event the same name, so the API server keeps only the first.
import { crc32c } from '../../core/base/crc32c.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HttpClient } from '../../core/ports/http.ts'
import { responseError } from './api-server.ts'
import { apiVersionOf } from './kinds.ts'
import type { Resource } from './resource.ts'

const timeoutMs = 10_000
/** The longest note an event may have. */
const noteCharactersMax = 1000
/** An event's name begins with that of the resource, which is cut to leave room for a suffix. */
const resourceNameCharactersMax = 230
const reporterCharactersMax = 128

export type EventPorts = Readonly<{
  client: HttpClient
  clock: Clock
  log: Logger
  /** The URL of the API server. */
  server: string
  userAgent: string
  /** The name of this host. */
  reporter: string
}>

type Rejected = Pick<Resource, 'namespace' | 'name' | 'uid' | 'generation'> &
  Readonly<{ kind: Parameters<typeof apiVersionOf>[0] }>

export async function reportRejected(
  { kind, namespace, name, uid, generation }: Rejected,
  problem: string,
  ports: EventPorts,
): Promise<void> {
  const { client, clock, log, server, userAgent, reporter } = ports
  const note = `Promhive cannot use it: ${problem}`.slice(0, noteCharactersMax)
  // `generation` changes with the resource's spec, so each edit, and each new problem, gets an event of its own
  const checksum = crc32c(utf8Bytes(`${uid} ${generation} ${note}`))
    .toString(16)
    .padStart(8, '0')

  const event = {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: { name: `${name.slice(0, resourceNameCharactersMax)}.promhive.${checksum}`, namespace },
    // The API needs microseconds
    eventTime: new Date(clock.nowMs()).toISOString().replace('Z', '000Z'),
    type: 'Warning',
    reason: 'InvalidConfiguration',
    action: 'SelectingConfigurationResources',
    note,
    regarding: { apiVersion: apiVersionOf(kind), kind, namespace, name, uid },
    reportingController: 'promhive',
    reportingInstance: reporter.slice(0, reporterCharactersMax),
  }

  try {
    const response = await client.request({
      method: 'POST',
      url: `${server}/apis/events.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/events`,
      headers: { 'content-type': 'application/json', 'user-agent': userAgent },
      body: utf8Bytes(JSON.stringify(event)),
      timeoutMs,
      // 0 leaves the size of the response to the client's own limit
      bodyBytesMax: 0,
    })
    // 409: the event exists already, from another node or from before a restart
    if (response.status >= 300 && response.status !== 409) throw responseError(response)
  } catch (thrown) {
    log.warn(
      { kind, namespace, name, err: messageOf(thrown) },
      'Cannot write a Kubernetes event about a wrong resource',
    )
  }
}
