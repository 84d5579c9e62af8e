// Tasks of ECS, with labels of their service, cluster and machine. Source: prometheus discovery/aws/ecs.go; API version
// 2014-11-13.
//
//   clusters ─▶ services, tasks ─▶ network interfaces, container instances ─▶ EC2 instances
import { PromhiveError } from '../../../core/base/errors.ts'
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestJson, requestXml, numberedParameters, tagMeta, ec2Tags } from '../aws/calls.ts'
import { checkConcurrency, clusterFields, concurrencyField } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages, type Api, listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import { ec2Version } from './ec2.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, targetLabels, type Meta } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('ecs', {
  goType: 'aws.ECSSDConfig',
  fields: { ...clusterFields, ...concurrencyField({ defaultRequests: 20 }), ...httpClientFields() },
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

/**
 * The operations that describe resources by their ARNs. `listName` is the field for the list in both request and
 * response, and `arnsMax` the most ARNs that ECS accepts in one request.
 */
const describeOperations = {
  DescribeClusters: { listName: 'clusters', arnsMax: 100 },
  DescribeServices: { listName: 'services', arnsMax: 10 },
  DescribeTasks: { listName: 'tasks', arnsMax: 100 },
  DescribeContainerInstances: { listName: 'containerInstances', arnsMax: 100 },
}
/** The operations that list ARNs, each with the field of its response that has them. */
const listOperations = { ListClusters: 'clusterArns', ListServices: 'serviceArns', ListTasks: 'taskArns' }
const idsPerEc2Request = 100

function open(options: EcsDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  return pollingApi(options, configName, ports, async (api) => {
    const region = await account.region(api)
    const { list, describe } = ecsApi(api, account, options)
    const clusterArns = options.clusters.length > 0 ? options.clusters : await list('ListClusters', {})
    const clusters = await describe<Cluster>('DescribeClusters', clusterArns, withTags)
    const missing = options.clusters.find(
      (name) => !clusters.some(({ clusterArn, clusterName }) => name === clusterArn || name === clusterName),
    )
    if (missing !== undefined) throw new PromhiveError('DISCOVERY', `there is no cluster ${missing}`)

    const targets = clusters.map(async (cluster) => {
      const inCluster = { cluster: cluster.clusterArn ?? '' }
      const taskArns = await list('ListTasks', inCluster)
      if (taskArns.length === 0) return []

      const serviceArns = await list('ListServices', inCluster)
      const services = await describe<Service>('DescribeServices', serviceArns, { ...inCluster, ...withTags })
      const tasks = await describe<Task>('DescribeTasks', taskArns, { ...inCluster, ...withTags })
      const instanceArns = [...new Set(tasks.flatMap(({ containerInstanceArn }) => containerInstanceArn ?? []))]
      const instances = await describe<Instance>('DescribeContainerInstances', instanceArns, inCluster)

      const context: TargetContext = {
        cluster,
        services: new Map(services.map((service) => [service.serviceName ?? '', service])),
        machines: await describeMachines(api, account, instances),
        publicIps: await describePublicIps(api, account, tasks),
      }
      return tasks.flatMap((task) => taskTargets(task, context, region, options.port))
    })
    return (await Promise.all(targets)).flat()
  })
}

type Page = Readonly<Record<string, unknown>>

function ecsApi(api: Api, account: AwsAccount, { endpoint, requestConcurrency }: EcsDiscovery) {
  const limited = concurrencyLimit(requestConcurrency)
  const request = (operation: string, parameters: object): Promise<Page> => {
    const target = `AmazonEC2ContainerServiceV20141113.${operation}`
    return limited(() => requestJson<Page>(api, account, { service: 'ecs', endpoint }, target, parameters))
  }

  return {
    list: (operation: keyof typeof listOperations, parameters: object): Promise<string[]> =>
      allPages(async (nextToken) => {
        const page = await request(operation, {
          ...parameters,
          maxResults: 100,
          ...(nextToken !== '' && { nextToken }),
        })
        const arns = page[listOperations[operation]] as readonly string[] | undefined
        return { items: arns, next: page['nextToken'] as string | undefined }
      }),

    async describe<T>(
      operation: keyof typeof describeOperations,
      arns: readonly string[],
      parameters: object,
    ): Promise<T[]> {
      const { listName, arnsMax } = describeOperations[operation]
      const requests = batches(arns, arnsMax).map((batch) => request(operation, { ...parameters, [listName]: batch }))
      const pages = await Promise.all(requests)
      return pages.flatMap((page) => listOf(page[listName] as readonly T[] | undefined))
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
async function describeMachines(
  api: Api,
  account: AwsAccount,
  instances: readonly Instance[],
): Promise<Map<string, Machine>> {
  const machines = new Map<string, Machine>()
  const machineIds = new Set(instances.flatMap(({ ec2InstanceId }) => ec2InstanceId ?? []))
  for (const batch of batches([...machineIds], idsPerEc2Request)) {
    const response = await requestEc2(api, account, 'DescribeInstances', numberedParameters('InstanceId', batch))
    const reservations = response.get('reservationSet').all('item')
    for (const machine of reservations.flatMap((reservation) => reservation.get('instancesSet').all('item'))) {
      const text = (name: string): string => machine.get(name).text
      const tags = ec2Tags(machine)
      const id = text('instanceId')
      const privateIp = text('privateIpAddress')
      const publicIp = text('ipAddress')
      if (privateIp !== '')
        machines.set(id, { id, privateIp, publicIp, subnet: text('subnetId'), type: text('instanceType'), tags })
    }
  }

  const withoutDetails = { privateIp: '', publicIp: '', subnet: '', type: '', tags: [] }
  return new Map(
    instances.map(({ containerInstanceArn = '', ec2InstanceId: id = '' }) => [
      containerInstanceArn,
      machines.get(id) ?? { id, ...withoutDetails },
    ]),
  )
}

async function describePublicIps(api: Api, account: AwsAccount, tasks: readonly Task[]): Promise<Map<string, string>> {
  const ids = tasks.map((task) => interfaceDetails(task)?.get('networkInterfaceId') ?? '').filter((id) => id !== '')
  const publicIps = new Map<string, string>()
  for (const batch of batches(ids, idsPerEc2Request)) {
    const response = await requestEc2(
      api,
      account,
      'DescribeNetworkInterfaces',
      numberedParameters('NetworkInterfaceId', batch),
    )
    for (const networkInterface of response.get('networkInterfaceSet').all('item'))
      publicIps.set(
        networkInterface.get('networkInterfaceId').text,
        networkInterface.get('association', 'publicIp').text,
      )
  }
  return publicIps
}

/** The details of the task's own network interface, null if it has none. */
function interfaceDetails({ attachments }: Task): Map<string, string> | null {
  const attachment = listOf(attachments).find(({ type }) => type === 'ElasticNetworkInterface')
  return attachment === undefined
    ? null
    : new Map((attachment.details ?? []).map(({ name = '', value = '' }) => [name, value]))
}

/** One target; none if the task has no address yet. */
function taskTargets(
  task: Task,
  { cluster, services, machines, publicIps }: TargetContext,
  region: string,
  port: number,
): Labels[] {
  const taskInterface = interfaceDetails(task)
  const machine = task.containerInstanceArn === undefined ? undefined : machines.get(task.containerInstanceArn)
  const networkMeta: Meta =
    taskInterface === null
      ? { ip_address: machine?.privateIp, public_ip: machine?.publicIp, subnet_id: machine?.subnet }
      : {
          ip_address: taskInterface.get('privateIPv4Address'),
          public_ip: publicIps.get(taskInterface.get('networkInterfaceId') ?? ''),
          subnet_id: taskInterface.get('subnetId'),
        }
  const address = networkMeta['ip_address']
  if (!address) return []

  // The group of a task that a service started is `service:NAME`.
  const [, serviceName] = /^service:(.*)/s.exec(task.group ?? '') ?? []
  const service = serviceName === undefined ? undefined : services.get(serviceName)
  return [
    targetLabels(
      '__meta_ecs_',
      hostPort(String(address), port),
      {
        region,
        network_mode: taskInterface === null ? 'bridge' : 'awsvpc',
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
      networkMeta,
      tagMeta('tag_cluster_', cluster.tags),
      tagMeta('tag_service_', service?.tags),
      tagMeta('tag_task_', task.tags),
      tagMeta('tag_ec2_', machine?.tags),
    ),
  ]
}

function batches<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size))
}
