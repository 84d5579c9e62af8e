// Tasks of apps on Marathon, with a target for each port. Source: prometheus discovery/marathon.
import { PromhiveError } from '../../../core/base/errors.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import { address, duration, field, filePath, list, secret } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { listIn } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, keyed, targetLabels } from '../meta-labels.ts'

const section = httpSection('marathon', {
  fields: withHttp(
    {
      servers: field(list(address())),
      refresh_interval: field(duration(), 30_000),
      auth_token: field(secret()),
      auth_token_file: field(filePath()),
    },
    {},
  ),
  check: (value, report) => {
    if (value.servers.length === 0) report('servers', 'marathon_sd: must contain at least one Marathon server')
    const hasToken = !value.auth_token.isEmpty
    const hasFile = value.auth_token_file !== ''
    if (hasToken && hasFile)
      report('auth_token', 'marathon_sd: at most one of auth_token & auth_token_file must be configured')
    if (hasToken || hasFile) {
      if (value.basic_auth !== null) {
        report('basic_auth', 'marathon_sd: at most one of basic_auth, auth_token & auth_token_file must be configured')
      } else if (!value.bearer_token.isEmpty || value.bearer_token_file !== '') {
        report(
          null,
          'marathon_sd: at most one of bearer_token, bearer_token_file, auth_token & auth_token_file must be configured',
        )
      } else if (value.authorization !== null) {
        report(
          'authorization',
          'marathon_sd: at most one of auth_token, auth_token_file & authorization must be configured',
        )
      }
    }
  },
})
type MarathonDiscovery = OptionsOf<typeof section>

export const marathonDiscovery = { ...section, open }

type Keys = Readonly<Record<string, string>> | null
type Mapping = Readonly<{ labels?: Keys; containerPort?: number; hostPort?: number }>
type Task = Readonly<{
  id?: string
  host?: string
  ports?: readonly number[] | null
  ipAddresses?: readonly Readonly<{ ipAddress?: string }>[] | null
}>
type App = Readonly<{
  id: string
  tasks?: readonly Task[] | null
  labels?: Keys
  container?: Readonly<{
    docker?: Readonly<{ image?: string; portMappings?: readonly Mapping[] | null }> | null
    portMappings?: readonly Mapping[] | null
  }> | null
  portDefinitions?: readonly Readonly<{ labels?: Keys; port?: number }>[] | null
  networks?: readonly Readonly<{ mode?: string }>[] | null
  requirePorts?: boolean
}>

const prefix = '__meta_marathon_'

function open(options: MarathonDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const { servers, authToken, authTokenFile } = options
  let attempt = 0
  return pollingApi(options, config, ports, async (api) => {
    const token = authTokenFile === '' ? authToken.reveal() : decodeText(ports.disk.read(authTokenFile)).trim()
    // Servers are used in turn, so that one that is down fails only some of the refreshes
    const server = servers[attempt++ % servers.length]
    if (server === undefined) throw new PromhiveError('DISCOVERY', 'no server')
    const headers: Record<string, string> = token === '' ? {} : { authorization: `token=${token}` }
    return listIn<App>(await api.json<unknown>(`${server}/v2/apps/?embed=apps.tasks`, { headers }), 'apps').flatMap(
      targetsOf,
    )
  })
}

/** `number` is 0 if Mesos chooses the port, which the task then contains. */
type Port = Readonly<{ number: number; labels: ReturnType<typeof keyed> }>

function targetsOf(app: App): Labels[] {
  const inContainerNet = app.networks?.[0]?.mode === 'container'
  const defined = portsOf(app, inContainerNet)
  const common = { app: app.id, image: app.container?.docker?.image, ...keyed('app_label_', app.labels) }
  // if the app has no ports, those of the first task with ports apply to all tasks
  const first = app.tasks?.find((task) => (task.ports ?? []).length > 0)?.ports ?? []
  const ports = defined.length > 0 ? defined : first.map((number): Port => ({ number, labels: {} }))
  return (app.tasks ?? []).flatMap((task) =>
    ports.map((port, index) => {
      const number = port.number === 0 && task.ports?.length === ports.length ? task.ports[index]! : port.number
      const host = (inContainerNet ? task.ipAddresses?.[0]?.ipAddress : undefined) ?? task.host ?? ''
      return targetLabels(prefix, hostPort(host, number), common, { task: task.id, port_index: index }, port.labels)
    }),
  )
}

function portsOf({ container, portDefinitions, requirePorts }: App, inContainerNet: boolean): Port[] {
  // up to Marathon 1.5, `docker` contained the mappings
  const mappings = [container?.portMappings, container?.docker?.portMappings].find((list) => (list ?? []).length > 0)
  if (mappings) {
    return mappings.map((mapping) => ({
      number: (inContainerNet ? mapping.containerPort : mapping.hostPort) ?? 0,
      labels: keyed('port_mapping_label_', mapping.labels),
    }))
  }
  return (portDefinitions ?? []).map(({ port = 0, labels }) => ({
    number: requirePorts === true ? port : 0,
    labels: keyed('port_definition_label_', labels),
  }))
}
