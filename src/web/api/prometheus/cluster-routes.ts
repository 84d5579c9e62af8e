// /api/v1/cluster: the state of the hive as this node knows it, and commands. Only members of a hive have these routes.
import type {
  AssignedTarget,
  AssignmentStatus,
  ClusterStatus,
  ReplicaStatus,
  StopCheck,
} from '../../../../protocols/http/cluster-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { success } from '../edge/envelope.ts'
import type { Form } from '../edge/form.ts'
import type { Route } from '../edge/routes.ts'
import type { EdgeOf } from './prometheus-edge.ts'

/** Nodes are given by name or number. Throws NOT_FOUND if there is no such node. */
export interface ClusterBackend {
  status(): ClusterStatus
  /** The reason why clients must use another node, although this one has started; null if this node is ready. */
  whyNotReady(): string | null
  /** The reason why a rolling upgrade must not yet continue after this node's start; null if it may. */
  whyNotAvailable(): string | null
  /** Makes each node test whether it can reach all receivers. The results appear in the status. */
  testReceivers(): Promise<void>
  /** Tests whether the other nodes can do without a node; '' stands for this one. */
  okToStop(node: string): Promise<StopCheck>
  /** The progress of each replica of each shard. */
  copies(): Promise<readonly ReplicaStatus[]>
  /** Moves all data and work of these nodes to others. If one of them cannot be drained, none is. */
  drain(nodes: readonly string[]): Promise<void>
  /**
   * Drains nodes that are gone for good, even if NATS has lost its quorum with them. Missing unless the hive manages
   * NATS.
   */
  drainDead?(nodes: readonly string[]): Promise<void>
  /** Returns a node that is drained or being drained to service. */
  restore(node: string): Promise<void>
  /**
   * Gives the targets on loopback with these `instance` labels to the machine of a node. Only that machine scrapes them
   * from then on, because a loopback address is a different target on each machine.
   */
  assign(node: string, instances: readonly string[]): Promise<readonly AssignedTarget[]>
  /** Distributes the work as evenly as possible over the nodes. */
  rebalance(): Promise<void>
  /** Splits the shards until there are this many. Throws BAD_REQUEST if that is impossible. */
  reshard(shards: number): Promise<void>
}

/** Stands for a missing parameter `node`, so that the request gets the same error as for an unknown node. */
const emptyNodeName = ''

function requestedNodes(form: Form): readonly string[] {
  const nodes = form.all('node')
  return nodes.length > 0 ? nodes : [emptyNodeName]
}

export function clusterRoutes({ options }: EdgeOf<unknown>, cluster: ClusterBackend): Route[] {
  // A route of the admin API that changes the hive
  const adminRoute = (path: string, respond: (form: Form) => Promise<ClusterStatus>): Route => ({
    methods: ['POST', 'PUT'],
    path: `/api/v1/cluster/${path}`,
    right: 'admin',
    serverOnly: true,
    needsReady: false,
    handler: async ({ form }) => {
      if (!options.enableAdminApi)
        throw new PromhiveError(
          'UNAVAILABLE',
          'orders to the hive are part of the admin API: start this node with --web.enable-admin-api',
        )
      return success(await respond(form))
    },
  })
  // Like `adminRoute`, and responds with the status of the hive after the change
  const adminRouteWithStatus = (path: string, execute: (form: Form) => Promise<void>): Route =>
    adminRoute(path, async (form) => {
      await execute(form)
      return cluster.status()
    })

  return [
    {
      methods: ['GET'],
      path: '/api/v1/cluster',
      right: 'read',
      serverOnly: true,
      needsReady: false,
      handler: async ({ form }) => {
        if (form.first('test_receivers') === 'true') await cluster.testReceivers()
        return success(cluster.status())
      },
    },
    {
      methods: ['GET'],
      path: '/api/v1/cluster/ok-to-stop',
      right: 'read',
      serverOnly: true,
      handler: async ({ form }) => success(await cluster.okToStop(form.first('node'))),
    },
    adminRouteWithStatus('drain', (form) => cluster.drain(requestedNodes(form))),
    adminRouteWithStatus('drain-dead', async (form) => {
      if (cluster.drainDead === undefined)
        throw new PromhiveError(
          'BAD_REQUEST',
          'cannot use --dead: this hive has external NATS servers. Repair these, and drain without it',
        )
      await cluster.drainDead(requestedNodes(form))
    }),
    adminRouteWithStatus('restore', (form) => cluster.restore(form.first('node'))),
    adminRoute('assign', async (form): Promise<AssignmentStatus> => {
      const assigned = await cluster.assign(form.first('node'), form.all('instance'))
      return { ...cluster.status(), assigned }
    }),
    adminRouteWithStatus('rebalance', () => cluster.rebalance()),
    adminRouteWithStatus('reshard', (form) => cluster.reshard(Number(form.first('shards')))),
  ]
}
