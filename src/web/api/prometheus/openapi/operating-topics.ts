// Describes the paths that show and change the state of a server or hive.
//
// The OpenAPI document and docs/reference/api.md are generated from these topics. `needs` is a flag that a path
// requires, `data` is JSON in the envelope of /api/v1, and `typeNamed` refers to a type in protocols/http/.
import { flag, integer, listOf, mapOf, record, text } from '../openapi-schemas.ts'
import { adminApi, anyOf, data, nothing, optional, required, typeNamed, type ApiTopic } from './own-operation.ts'

export const status: ApiTopic = {
  title: 'Status',
  description: 'The state of the server that responds.',
  guide: 'operations.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/alert_counts',
      right: 'read',
      summary: 'Count alerts and failures',
      description: 'Counts firing and pending alerts, targets and sites that are down, and nodes that do not respond.',
      response: data(typeNamed('AlertCounts')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/pending_silences',
      right: 'read',
      summary: 'List pending alerts that are silenced',
      description: 'Compares the first 5,000 pending alerts with the active silences of the embedded Alertmanager.',
      response: data(listOf(typeNamed('SilencedPendingAlert'))),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/limits',
      right: 'read',
      summary: 'Show memory and series limits',
      description:
        'Returns the memory budget, the use of the fullest series limits, and what they have refused. A tenant ' +
        'gets its own limits.',
      response: data(anyOf(typeNamed('LimitsResponse'), typeNamed('TenantLimitsResponse'))),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/history',
      right: 'read',
      needs: '--objstore.config-file',
      summary: 'Show the state of the bucket',
      response: data(typeNamed('HistoryOverview')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/monitors',
      right: 'read',
      needs: '--kubernetes.monitors',
      summary: 'List resources of prometheus-operator',
      description: 'Says which resources are in use, and why others are not.',
      response: data(typeNamed('MonitorsStatus')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/caller',
      right: 'login',
      needs: '--web.access.file',
      summary: 'Show the rights of the caller',
      response: data(typeNamed('CallerData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/flag_defaults',
      right: 'read',
      summary: 'List the defaults of all flags',
      response: data(mapOf(text)),
    },
  ],
}

const drainedNode = required('node', 'Name or number of a node.', listOf(text))

export const hive: ApiTopic = {
  title: 'Hive',
  description: 'Only nodes of a hive have these paths. `promhive cluster` uses them.',
  guide: 'hive.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/v1/cluster',
      right: 'read',
      summary: 'Show the state of the hive',
      description: '`settled` is true when all replicas are where they belong.',
      parameters: [optional('test_receivers', 'With `true`, all nodes first try to connect to all receivers.')],
      response: data(typeNamed('ClusterStatus')),
    },
    {
      methods: ['GET'],
      path: '/api/v1/cluster/ok-to-stop',
      right: 'read',
      summary: 'Check whether a node can be stopped',
      description: '`ok` is true if the other nodes can do without it. Otherwise `reasons` says why not.',
      parameters: [optional('node', 'Name or number of the node. Default: the one that responds.')],
      response: data(typeNamed('StopCheck')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/copies',
      right: 'read',
      summary: 'List the replicas of shards',
      description: '`behind` counts the records of the log that a replica has not applied yet.',
      response: data(listOf(typeNamed('ReplicaStatus'))),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/drain',
      right: 'admin',
      needs: adminApi,
      summary: 'Drain nodes',
      description:
        'Moves their data and work to other nodes. If one of them cannot be drained, none is. Returns the state ' +
        'of the hive.',
      parameters: [drainedNode],
      response: data(typeNamed('ClusterStatus')),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/drain-dead',
      right: 'admin',
      needs: adminApi,
      summary: 'Drain nodes that are gone for good',
      description:
        'Works even if NATS has lost its quorum with them, but only in a hive that runs NATS itself. Returns the ' +
        'state of the hive.',
      parameters: [drainedNode],
      response: data(typeNamed('ClusterStatus')),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/restore',
      right: 'admin',
      needs: adminApi,
      summary: 'Use a drained node again',
      description: 'Also cancels a drain that is in progress. Returns the state of the hive.',
      parameters: [required('node', 'Name or number of the node.')],
      response: data(typeNamed('ClusterStatus')),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/assign',
      right: 'admin',
      needs: adminApi,
      summary: 'Assign targets on loopback',
      description:
        'From now on, only the machine of this node scrapes them. Returns the state of the hive, and what has become of each target.',
      parameters: [
        required('node', 'Name or number of the node.'),
        required('instance', 'The label `instance` of the targets.', listOf(text)),
      ],
      response: data(typeNamed('AssignmentStatus')),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/rebalance',
      right: 'admin',
      needs: adminApi,
      summary: 'Rebalance the hive',
      description: 'Distributes the work evenly over the nodes. Returns the state of the hive.',
      response: data(typeNamed('ClusterStatus')),
    },
    {
      methods: ['POST', 'PUT'],
      path: '/api/v1/cluster/reshard',
      right: 'admin',
      needs: adminApi,
      summary: 'Split the shards',
      description: 'Splitting continues after the response. Returns the state of the hive.',
      parameters: [required('shards', 'The new number of shards, a power of two.', integer)],
      response: data(typeNamed('ClusterStatus')),
    },
  ],
}

const backupName = required('name', 'The name that the start of the backup has returned.')

export const backups: ApiTopic = {
  title: 'Backups and verification',
  description: '`promhive cluster backup` and `promhive cluster verify` use these paths.',
  guide: 'backups.md',
  operations: [
    {
      methods: ['POST'],
      path: '/api/promhive/backups/start',
      right: 'admin',
      needs: adminApi,
      summary: 'Start a backup',
      description: 'Takes a snapshot on all nodes, and lists its files.',
      parameters: [optional('allow_gaps', 'With `true`, an incomplete backup is no error: check `gaps`.', flag)],
      response: data(typeNamed('Backup')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/backups/file',
      right: 'admin',
      needs: adminApi,
      summary: 'Download a file of a backup',
      description: 'Returns up to 4 MiB of the file.',
      parameters: [
        backupName,
        required('path', 'The path of the file, as listed.'),
        optional('node', 'The node that has the file. Default: the one that responds.'),
        optional('position', 'Offset in bytes. Default: 0.', integer),
      ],
      response: { 'application/octet-stream': text },
    },
    {
      methods: ['POST'],
      path: '/api/promhive/backups/end',
      right: 'admin',
      needs: adminApi,
      summary: 'End a backup',
      description: 'Removes its snapshots from the nodes.',
      parameters: [backupName],
      response: data(nothing),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/verification',
      right: 'admin',
      needs: adminApi,
      summary: 'Start a verification',
      description: 'Makes all nodes check their files.',
      parameters: [optional('accept_losses', 'With `true`, samples that cannot be repaired are given up.', flag)],
      response: data(typeNamed('Verification')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/verification',
      right: 'admin',
      needs: adminApi,
      summary: 'Show the last verification',
      response: data(typeNamed('Verification')),
    },
  ],
}

const targetParameters = [
  optional('scrapePool', 'The `job_name` of the targets. Either this or `job` is required.'),
  optional('job', 'A `job_name`, or a value of the label `job`.'),
  optional('scrapeUrl', 'Only the target with this URL.'),
]
const groupParameters = [
  required('group', 'The name of the rule group.'),
  optional('file', 'Its file, if several groups have this name.'),
]
const pauseDuration = required('duration', 'Such as `2h`, and at most a week. `0` ends a pause.')
const activeTargets = data(record({ activeTargets: listOf(typeNamed('ActiveTargetData')) }))

export const targetsAndRules: ApiTopic = {
  title: 'Targets and rule groups',
  description: 'In a hive, any node passes these requests on to the responsible one.',
  guide: 'operations.md#pauses',
  operations: [
    {
      methods: ['POST'],
      path: '/api/promhive/targets/scrape',
      right: 'admin',
      needs: adminApi,
      summary: 'Scrape targets now',
      description: 'Responds with the results of the scrapes.',
      parameters: targetParameters,
      response: activeTargets,
    },
    {
      methods: ['POST'],
      path: '/api/promhive/targets/pause',
      right: 'admin',
      needs: adminApi,
      summary: 'Pause targets',
      description: 'Paused targets have `pausedUntil`, also in `/api/v1/targets`.',
      parameters: [...targetParameters, pauseDuration],
      response: activeTargets,
    },
    {
      methods: ['GET'],
      path: '/api/promhive/removed_targets',
      right: 'read',
      summary: 'Find removed targets',
      description: 'Returns those of the given targets that `promhive remove` has removed in the last two hours.',
      parameters: [optional('instance', 'Up to 100 values of the label `instance`.', listOf(text))],
      response: data(listOf(text)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/changed_targets',
      right: 'read',
      summary: 'List removed and renamed targets',
      description:
        'Returns the added targets that were removed in the last two hours, and the former names of the others.',
      response: data(typeNamed('ChangedTargets')),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/rules/evaluate',
      right: 'admin',
      needs: adminApi,
      summary: 'Evaluate a rule group now',
      parameters: groupParameters,
      response: data(typeNamed('RulesData')),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/rules/pause',
      right: 'admin',
      needs: adminApi,
      summary: 'Pause a rule group',
      description: 'A paused group has `pausedUntil`, also in `/api/v1/rules`.',
      parameters: [...groupParameters, pauseDuration],
      response: data(typeNamed('RulesData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/discovered',
      right: 'read',
      summary: 'Count discovered targets',
      description: 'For each scrape pool, counts the targets that relabelling has kept and dropped.',
      parameters: [optional('search', 'Words that must all occur in the labels or in the name of the pool.')],
      response: data(typeNamed('DiscoveredCounts')),
    },
  ],
}
