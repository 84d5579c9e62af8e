// Virtual machines of Azure, including those in scale sets. Source: prometheus discovery/azure.
import { appendAll } from '../../../core/base/append-all.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { alwaysPrinted, duration, field, int, secret, text } from '../../../core/schema/schema.ts'
import { type Labels, quote } from '../../../core/model/labels.ts'
import { type AzureAccount, azureLogin } from '../../../core/cloud/azure.ts'
import { checkHttpClient, discoverySection, type OptionsOf, optionsWithHttp, withHttp } from '../section.ts'
import { type Api, listIn } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, keyed, targetLabels, type Meta } from '../meta-labels.ts'

const methods = ['OAuth', 'ManagedIdentity', 'SDK', 'WorkloadIdentity']

const section = discoverySection('azure', {
  fields: withHttp(
    {
      environment: field(text(), 'AzurePublicCloud'),
      port: alwaysPrinted(int(), 80),
      subscription_id: alwaysPrinted(text()),
      tenant_id: field(text()),
      client_id: field(text()),
      client_secret: field(secret()),
      refresh_interval: field(duration(), 300_000),
      authentication_method: field(text(), 'OAuth'),
      resource_group: field(text()),
    },
    {},
  ),
  check: (value, report) => {
    const require = (key: 'subscription_id' | 'tenant_id' | 'client_id' | 'client_secret'): void => {
      if (String(value[key]) === '') report(key, `azure SD configuration requires a ${key}`)
    }
    require('subscription_id')
    if (value.authentication_method === 'OAuth') {
      require('tenant_id')
      require('client_id')
      require('client_secret')
    }
    if (!methods.includes(value.authentication_method)) {
      report(
        'authentication_method',
        `unknown authentication_type ${quote(value.authentication_method)}. Supported types are "OAuth", "ManagedIdentity", "SDK" or "WorkloadIdentity"`,
      )
    }
    return checkHttpClient(value, report)
  },
  options: (value) => ({
    ...optionsWithHttp(value),
    authenticationMethod: value.authentication_method as AzureAccount['authenticationMethod'],
  }),
})
type AzureDiscovery = OptionsOf<typeof section>

export const azureDiscovery = { ...section, open }

type Machine = Readonly<{
  id: string
  name?: string
  tags?: Readonly<Record<string, string>> | null
  properties?: Readonly<{
    networkProfile?: Readonly<{ networkInterfaces?: readonly Readonly<{ id: string }>[] }>
    instanceView?: Readonly<{ statuses?: readonly Readonly<{ code?: string }>[] }>
    osProfile?: Readonly<{ computerName?: string }> | null
    storageProfile?: Readonly<{ osDisk?: Readonly<{ osType?: string }> | null }> | null
    hardwareProfile?: Readonly<{ vmSize?: string }> | null
  }>
  location?: string
}>
type Nic = Readonly<{
  properties?: Readonly<{
    primary?: boolean
    ipConfigurations?: readonly Readonly<{
      properties?: Readonly<{
        privateIPAddress?: string
        publicIPAddress?: Readonly<{ properties?: Readonly<{ ipAddress?: string }> }>
      }>
    }>[]
  }>
}>
type ScaleSet = Readonly<{ id: string; name: string; properties?: Readonly<{ orchestrationMode?: string }> }>
type Page<T> = Readonly<{ value?: readonly T[]; nextLink?: string }>

const machineMeta = (vm: Machine): Meta => ({
  machine_id: vm.id,
  machine_name: vm.name,
  machine_location: vm.location,
  machine_computer_name: vm.properties?.osProfile?.computerName,
  machine_os_type: vm.properties?.storageProfile?.osDisk?.osType,
  machine_size: vm.properties?.hardwareProfile?.vmSize,
})

const computeVersion = '2024-07-01'
const networkVersion = '2024-05-01'
/** The older version of the API that has interfaces of machines in scale sets. */
const scaleSetNetworkVersion = '2018-10-01'
/** Interfaces rarely change, and each needs a request: they are requested again after this number of refreshes. */
const nicRefreshes = 10
const requestsAtOnce = 16

function open(options: AzureDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const { subscriptionId, resourceGroup, refreshIntervalMs } = options
  // `manager` is the URL of Azure's Resource Manager API.
  const { manager, authorize } = azureLogin(options, ports)
  const base = `${manager}/subscriptions/${encodeURIComponent(subscriptionId)}`
  const inGroup = resourceGroup === '' ? '' : `/resourceGroups/${encodeURIComponent(resourceGroup)}`
  /** The power state of each machine, by its id in lower case. */
  let states: ReadonlyMap<string, string> = new Map()
  /** Cached network interfaces by id, each with the time at which it expires. */
  const nics = new Map<string, { nic: Nic | null; untilMs: number }>()

  return pollingApi(options, config, ports, async (api, logins) => {
    // `logins()` is a separate HTTP client for login requests.
    const headers = await authorize(logins())
    const pages = async <T>(path: string, more = ''): Promise<T[]> => {
      const found: T[] = []
      for (let url = `${path}?api-version=${computeVersion}${more}`; url !== '';) {
        const page = await api.json<Page<T>>(url, { headers })
        appendAll(found, listIn<T>(page, 'value'))
        url = page.nextLink ?? ''
      }
      return found
    }
    /**
     * Reads which machines are running, from a list of all machines of the subscription. If the request fails, the last
     * states are kept.
     */
    const newStates = async (): Promise<void> => {
      try {
        const all = await pages<Machine>(`${base}/providers/Microsoft.Compute/virtualMachines`, '&statusOnly=true')
        states = new Map(all.map((vm) => [vm.id.toLowerCase(), stateOf(vm)]))
      } catch (thrown) {
        ports.metrics.azureFailures.inc()
        ports.log.warn(
          { discovery: 'azure', config, err: messageOf(thrown) },
          'Could not see which machines are running',
        )
      }
    }
    try {
      // The states are requested while the machines are listed. `scaleSet` is '' for a machine outside scale sets.
      const statesKnown = newStates()
      const machines = (await pages<Machine>(`${base}${inGroup}/providers/Microsoft.Compute/virtualMachines`)).map(
        (vm) => ({
          vm,
          scaleSet: '',
        }),
      )
      for (const { id, name, properties } of await pages<ScaleSet>(
        `${base}${inGroup}/providers/Microsoft.Compute/virtualMachineScaleSets`,
      )) {
        // the list of all machines gives the states of machines in flexible sets
        const withState = properties?.orchestrationMode === 'Flexible' ? '' : '&$expand=instanceView'
        for (const vm of await pages<Machine>(`${manager}${id}/virtualMachines`, withState))
          machines.push({ vm, scaleSet: name })
      }
      await statesKnown
      const nowMs = ports.clock.nowMs()
      for (const [id, { untilMs }] of nics) if (untilMs <= nowMs) nics.delete(id)
      const nicOf = async (id: string, scaleSet: string): Promise<Nic | null> => {
        const known = nics.get(id)
        if (known !== undefined) {
          ports.metrics.azureCacheHits.inc()
          return known.nic
        }
        const nic = await getNic(
          api,
          `${manager}${id}`,
          scaleSet === '' ? networkVersion : scaleSetNetworkVersion,
          headers,
        )
        if (nic !== null) nics.set(id, { nic, untilMs: nowMs + nicRefreshes * refreshIntervalMs })
        return nic
      }
      const targets: Labels[] = []
      for (let at = 0; at < machines.length; at += requestsAtOnce) {
        const some = machines.slice(at, at + requestsAtOnce)
        const found = await Promise.all(
          some.map(({ vm, scaleSet }) => targetOf(vm, scaleSet, states, options, (id) => nicOf(id, scaleSet))),
        )
        for (const target of found) if (target !== null) targets.push(target)
      }
      return targets
    } catch (thrown) {
      ports.metrics.azureFailures.inc()
      throw thrown
    }
  })
}

/** `running`, `deallocated`, …; '' if unknown. */
function stateOf({ properties }: Machine): string {
  const code = properties?.instanceView?.statuses?.find((status) => status.code?.startsWith('PowerState/'))?.code
  return code?.slice('PowerState/'.length) ?? ''
}

/** Null if the interface no longer exists. */
async function getNic(
  api: Api,
  url: string,
  version: string,
  headers: Readonly<Record<string, string>>,
): Promise<Nic | null> {
  try {
    return await api.json<Nic>(`${url}?api-version=${version}&$expand=IPConfigurations/PublicIPAddress`, { headers })
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.detail['status'] === 404) return null
    throw thrown
  }
}

/** Null for a machine that is switched off, because it has no primary interface. */
async function targetOf(
  vm: Machine,
  scaleSet: string,
  states: ReadonlyMap<string, string>,
  { subscriptionId, tenantId, port }: AzureDiscovery,
  nicOf: (id: string) => Promise<Nic | null>,
): Promise<Labels | null> {
  const { properties } = vm
  for (const { id } of properties?.networkProfile?.networkInterfaces ?? []) {
    const nic = await nicOf(id)
    if (nic === null) return null
    if (nic.properties === undefined) continue

    const { primary, ipConfigurations } = nic.properties
    // The interfaces of a deallocated machine lack this field
    if (primary === undefined) return null
    if (!primary || ipConfigurations?.[0] === undefined) continue

    const ip = ipConfigurations[0].properties
    const address = ip?.privateIPAddress
    if (address === undefined) throw new PromhiveError('DISCOVERY', `unable to find a private IP for VM ${vm.name}`)
    return targetLabels('__meta_azure_', hostPort(address, port), machineMeta(vm), keyed('machine_tag_', vm.tags), {
      subscription_id: subscriptionId,
      tenant_id: tenantId,
      machine_resource_group: /\/resourceGroups\/([^/]+)/i.exec(vm.id)?.[1],
      machine_scale_set: scaleSet,
      machine_state: stateOf(vm) || states.get(vm.id.toLowerCase()),
      machine_private_ip: address,
      machine_public_ip: ip?.publicIPAddress?.properties?.ipAddress,
    })
  }
  return null
}
