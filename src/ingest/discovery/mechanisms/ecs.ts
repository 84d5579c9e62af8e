// Tasks of ECS, with labels of their service, cluster and machine. Source: prometheus discovery/aws/ecs.go; API version
// 2014-11-13.
//
//   clusters ─▶ services, tasks ─▶ network interfaces, container instances ─▶ EC2 instances
import { PromhiveError } from '../../../core/base/errors.ts'
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestJson, requestXml, numbered, tagged, xmlTags } from '../aws/calls.ts'
import { checkConcurrency, clusterFields, concurrency } from '../aws/section.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { allPages, type Api, listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import { ec2Version } from './ec2.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, targetLabels, type Meta } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('ecs', {
  goType: 'aws.ECSSDConfig',
  fields: withHttp({ ...clusterFields, ...concurrency(20) }, {}),
  check: checkConcurrency('ecs'),
})
export type EcsDiscovery = OptionsOf<typeof section>

export const ecsDiscovery = { ...section, open }

type Tags = readonly Readonly<{ key?: string; value?: string }>[]
type Cluster = Readonly<{ clusterArn?: string; clusterName?: string; tags?: Tags }>
type Service = Readonly<{ serviceName?: string; tags?: Tags; serviceArn?: string; status?: string }>
type Task = Readonly<{
  group?: string
  containerInstanceArn?: string
  attachments?:
    | readonly Readonly<{ type?: string; details?: readonly Readonly<{ name?: string; value?: string }>[] | null }>[]
    | null
  tags?: Tags
  taskArn?: string
  taskDefinitionArn?: string
  availabilityZone?: string
  launchType?: string
  desiredStatus?: string
  lastStatus?: string
  healthStatus?: string
  platformFamily?: string
  platformVersion?: string
}>
type Instance = Readonly<{ containerInstanceArn?: string; ec2InstanceId?: string }>
type Machine = Readonly<{ id: string; privateIp: string; publicIp: string; subnet: string; type: string; tags: Tags }>
/** The resources that the tasks of a cluster refer to. */
type TargetContext = Readonly<{
  cluster: Cluster
  services: ReadonlyMap<string, Service>
  /** By the container instance's ARN. */
  machines: ReadonlyMap<string, Machine>
  /** Public addresses by the id of their network interface. */
  publicIps: ReadonlyMap<string, string>
}>

const taskMeta = (task: Task): Meta => ({
  task_group: task.group,
  task_arn: task.taskArn,
  task_definition: task.taskDefinitionArn,
  availability_zone: task.availabilityZone,
  launch_type: task.launchType,
  desired_status: task.desiredStatus,
  last_status: task.lastStatus,
  health_status: task.healthStatus,
  platform_family: task.platformFamily,
  platform_version: task.platformVersion,
  container_instance_arn: task.containerInstanceArn,
})

const withTags = { include: ['TAGS'] } as const

function open(options: EcsDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  return pollingApi(options, config, ports, async (api) => {
    const region = await account.region(api)
    const { list, describe } = ecsApi(api, account, options)
    const arns = options.clusters.length > 0 ? options.clusters : await list('ListClusters', 'clusterArns', {})
    // The number in each call of `describe` is the most ARNs that ECS accepts in one such request.
    const clusters = await describe<Cluster>('DescribeClusters', 'clusters', arns, 100, withTags)
    const missing = options.clusters.find(
      (name) => !clusters.some(({ clusterArn, clusterName }) => [clusterArn, clusterName].includes(name)),
    )
    if (missing !== undefined) throw new PromhiveError('DISCOVERY', `there is no cluster ${missing}`)
    const targets = clusters.map(async (cluster) => {
      const asked = { cluster: cluster.clusterArn ?? '' }
      const taskArns = await list('ListTasks', 'taskArns', asked)
      if (taskArns.length === 0) return []
      const serviceArns = await list('ListServices', 'serviceArns', asked)
      const services = await describe<Service>('DescribeServices', 'services', serviceArns, 10, {
        ...asked,
        ...withTags,
      })
      const tasks = await describe<Task>('DescribeTasks', 'tasks', taskArns, 100, { ...asked, ...withTags })
      const instanceArns = [...new Set(tasks.flatMap(({ containerInstanceArn }) => containerInstanceArn ?? []))]
      const instances = await describe<Instance>(
        'DescribeContainerInstances',
        'containerInstances',
        instanceArns,
        100,
        asked,
      )
      const around: TargetContext = {
        cluster,
        services: new Map(services.map((service) => [service.serviceName ?? '', service])),
        machines: await machinesOf(api, account, instances),
        publicIps: await publicIpsOf(api, account, tasks),
      }
      return tasks.flatMap((task) => targetOf(task, around, region, options.port))
    })
    return (await Promise.all(targets)).flat()
  })
}

type Page = Readonly<Record<string, unknown>>

function ecsApi(api: Api, account: AwsAccount, { endpoint, requestConcurrency }: EcsDiscovery) {
  const limited = concurrencyLimit(requestConcurrency)
  const ask = (operation: string, question: object): Promise<Page> =>
    limited(() =>
      requestJson<Page>(
        api,
        account,
        { service: 'ecs', endpoint },
        `AmazonEC2ContainerServiceV20141113.${operation}`,
        question,
      ),
    )
  return {
    list: (operation: string, name: string, question: object): Promise<string[]> =>
      allPages(async (nextToken) => {
        const page = await ask(operation, { ...question, maxResults: 100, ...(nextToken !== '' && { nextToken }) })
        return { items: page[name] as readonly string[] | undefined, next: page['nextToken'] as string | undefined }
      }),
    /** `name` is the name of the list in the request and the response. A request may contain up to `max` ARNs. */
    async describe<T>(
      operation: string,
      name: string,
      arns: readonly string[],
      max: number,
      question: object,
    ): Promise<T[]> {
      const pages = await Promise.all(chunks(arns, max).map((batch) => ask(operation, { ...question, [name]: batch })))
      return pages.flatMap((page) => listOf(page[name] as readonly T[] | undefined))
    },
  }
}

/**
 * Sends a request to EC2, which describes machines and network interfaces. The section's `endpoint` does not apply. The
 * endpoint '' selects AWS' default.
 */
function requestEc2(
  api: Api,
  account: AwsAccount,
  action: string,
  ids: Readonly<Record<string, string>>,
): Promise<Xml> {
  return requestXml(api, account, { service: 'ec2', endpoint: '', version: ec2Version }, action, ids)
}

/** By the container instance's ARN. */
async function machinesOf(
  api: Api,
  account: AwsAccount,
  instances: readonly Instance[],
): Promise<Map<string, Machine>> {
  const machines = new Map<string, Machine>()
  for (const batch of chunks([...new Set(instances.flatMap(({ ec2InstanceId }) => ec2InstanceId ?? []))], 100)) {
    const response = await requestEc2(api, account, 'DescribeInstances', numbered('InstanceId', batch))
    const reservations = response.get('reservationSet').all('item')
    for (const machine of reservations.flatMap((one) => one.get('instancesSet').all('item'))) {
      const text = (name: string): string => machine.get(name).text
      const tags = xmlTags(machine.get('tagSet').all('item'), 'key', 'value')
      const id = text('instanceId')
      const privateIp = text('privateIpAddress')
      const publicIp = text('ipAddress')
      if (privateIp !== '')
        machines.set(id, { id, privateIp, publicIp, subnet: text('subnetId'), type: text('instanceType'), tags })
    }
  }
  const unknown = { privateIp: '', publicIp: '', subnet: '', type: '', tags: [] }
  return new Map(
    instances.map(({ containerInstanceArn = '', ec2InstanceId: id = '' }) => [
      containerInstanceArn,
      machines.get(id) ?? { id, ...unknown },
    ]),
  )
}

async function publicIpsOf(api: Api, account: AwsAccount, tasks: readonly Task[]): Promise<Map<string, string>> {
  const ids = tasks.map((task) => interfaceOf(task)?.get('networkInterfaceId') ?? '').filter((id) => id !== '')
  const found = new Map<string, string>()
  for (const batch of chunks(ids, 100)) {
    const response = await requestEc2(api, account, 'DescribeNetworkInterfaces', numbered('NetworkInterfaceId', batch))
    for (const one of response.get('networkInterfaceSet').all('item'))
      found.set(one.get('networkInterfaceId').text, one.get('association', 'publicIp').text)
  }
  return found
}

/** The details of the task's own network interface, null if it has none. */
function interfaceOf({ attachments }: Task): Map<string, string> | null {
  const own = listOf(attachments).find(({ type }) => type === 'ElasticNetworkInterface')
  return own === undefined ? null : new Map((own.details ?? []).map(({ name = '', value = '' }) => [name, value]))
}

/** Empty if the task has no address yet. */
function targetOf(
  task: Task,
  { cluster, services, machines, publicIps }: TargetContext,
  region: string,
  port: number,
): Labels[] {
  const own = interfaceOf(task)
  const machine = task.containerInstanceArn === undefined ? undefined : machines.get(task.containerInstanceArn)
  const place: Meta =
    own === null
      ? { ip_address: machine?.privateIp, public_ip: machine?.publicIp, subnet_id: machine?.subnet }
      : {
          ip_address: own.get('privateIPv4Address'),
          public_ip: publicIps.get(own.get('networkInterfaceId') ?? ''),
          subnet_id: own.get('subnetId'),
        }
  const address = place['ip_address']
  if (!address) return []
  // The group of a task that a service started is `service:NAME`.
  const name = /^service:(.*)/s.exec(task.group ?? '')?.[1]
  const service = name === undefined ? undefined : services.get(name)
  return [
    targetLabels(
      '__meta_ecs_',
      hostPort(String(address), port),
      {
        region,
        network_mode: own === null ? 'bridge' : 'awsvpc',
        cluster: cluster.clusterName,
        cluster_arn: cluster.clusterArn,
        service: service?.serviceName,
        service_arn: service?.serviceArn,
        service_status: service?.status,
        ...taskMeta(task),
        ec2_instance_id: machine?.id,
        ec2_instance_type: machine?.type,
        ec2_instance_private_ip: machine?.privateIp,
        ec2_instance_public_ip: machine?.publicIp,
      },
      place,
      tagged('tag_cluster_', cluster.tags),
      tagged('tag_service_', service?.tags),
      tagged('tag_task_', task.tags),
      tagged('tag_ec2_', machine?.tags),
    ),
  ]
}

function chunks<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size))
}
