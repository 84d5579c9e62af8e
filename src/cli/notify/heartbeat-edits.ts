// The edits of alertmanager.yml that send the heartbeat to a URL.
import { heartbeatReceivers } from '../../alerting/alertmanager/routing/heartbeat.ts'
import { Route } from '../../alerting/alertmanager/routing/route.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'
import { printJson } from '../../core/yaml/flow.ts'
import type { YamlEdit } from '../../core/yaml/text-edit.ts'
import { firstFree } from '../../server/targets/rule-file.ts'
import { heartbeatEntry, heartbeatReceiverName, heartbeatRoute, type Heartbeat } from '../init/alertmanager-file.ts'
import { channelsOf } from './channels.ts'
import { httpEdits } from './edits.ts'
import { indexOfReceiver, pairsAt, type Version } from './version.ts'

/** After the edits, the first webhook of `receiver` has the URL. */
export type HeartbeatEdits = Readonly<{ receiver: string; edits: readonly YamlEdit[] }>

/** The settings of `http_config` that may hold a login. */
const loginKey = /^(authorization|basic_auth|oauth2|bearer_token(_file)?|http_headers)$/

/** @param alert the labels of the heartbeat's alert. */
export function heartbeatEdits(version: Version, alert: Labels, heartbeat: Heartbeat): HeartbeatEdits {
  const { route: top, receivers } = version.config
  const { receiver } = new Route(top).match(alert)[0]!
  if (heartbeatReceivers(top).has(receiver)) {
    const channels = channelsOf(version.config).filter((channel) => channel.receiver === receiver)
    if (channels.length === 1 && channels[0]!.kind === 'webhook')
      return { receiver, edits: newUrl(version, receiver, heartbeat) }
    // `notify remove` leaves this. Another empty receiver, such as "null", has a route that repeats too rarely
    if (channels.length === 0 && receiver.startsWith(heartbeatReceiverName))
      return { receiver, edits: [newEntry(version, receiver, heartbeat)] }
  }

  const name = firstFree(heartbeatReceiverName, (candidate) => receivers.every((other) => other.name !== candidate))
  const edits: YamlEdit[] = [
    { kind: 'insert', path: ['route', 'routes'], yaml: heartbeatRoute(labelValue(alert, 'alertname'), name), index: 0 },
    { kind: 'insert', path: ['receivers'], yaml: `name: ${name}` },
    newEntry(version, name, heartbeat),
  ]
  return { receiver: name, edits }
}

const entriesPath = (version: Version, receiver: string) => [
  'receivers',
  indexOfReceiver(version, receiver),
  'webhook_configs',
]

function newEntry(version: Version, receiver: string, heartbeat: Heartbeat): YamlEdit {
  return { kind: 'insert', path: entriesPath(version, receiver), yaml: heartbeatEntry(heartbeat) }
}

/** Keeps the other settings of the entry, such as a proxy. */
function newUrl(version: Version, receiver: string, { url, proxyUrl }: Heartbeat): YamlEdit[] {
  const [entry] = version.config.receivers[indexOfReceiver(version, receiver)]!.webhook_configs
  const oldUrl = entry!.url.reveal()
  const path = [...entriesPath(version, receiver), 0]
  const proxyEdits = proxyUrl === null ? [] : httpEdits(version, path, { proxy_url: proxyUrl })
  if (oldUrl === url) return proxyEdits

  const edits: YamlEdit[] = [...proxyEdits, { kind: 'set', path: [...path, 'url'], yaml: printJson(url) }]
  if (entry!.url_file !== '') edits.push({ kind: 'remove', path: [...path, 'url_file'] })
  if (URL.parse(oldUrl)?.host === URL.parse(url)?.host) return edits

  // The login of the old service must not be sent to the new one
  const httpPath = [...path, 'http_config']
  const settings = pairsAt(version.textWithSecrets, httpPath).map(({ key }) => key.text)
  const logins = settings.filter((key) => loginKey.test(key))
  const leavesNothing = logins.length > 0 && logins.length === settings.length && proxyUrl === null
  if (leavesNothing) edits.push({ kind: 'remove', path: httpPath })
  else for (const key of logins) edits.push({ kind: 'remove', path: [...httpPath, key] })
  return edits
}
