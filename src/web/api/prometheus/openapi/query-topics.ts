// Describes the paths that analyse queries, series and rules.
//
// The OpenAPI document and docs/reference/api.md are generated from these topics.
import { flag, integer, listOf, ref, text } from '../openapi-schemas.ts'
import {
  adminApi,
  anyOf,
  bareJson,
  data,
  nothing,
  number,
  optional,
  required,
  time,
  typeNamed,
  type ApiTopic,
} from './own-operation.ts'

const query = required('query', 'A PromQL expression.')
const queryTime = optional('time', 'When to evaluate it. Default: now.', time)

export const queries: ApiTopic = {
  title: 'Queries',
  description: 'Find out what has changed, and why a query is empty or slow.',
  guide: 'web.md',
  operations: [
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/changes',
      right: 'read',
      summary: 'Find what changed',
      description:
        'Ranks the series that behaved differently in a range than before it. It has the limits and the timeout of a query.',
      parameters: [
        required('start', 'Start of the range.', time),
        required('end', 'End of the range.', time),
        optional('baseline', 'The duration before `start` to compare with. Default: twice the range, at least `30m`.'),
        optional('match[]', 'Selectors of the series to compare. Default: all series.', listOf(text)),
        optional('limit', 'The most entries; 0 for no limit. Default: 100.', integer),
        optional('group', 'Whether similar series take one entry. Default: false.', flag),
        optional(
          'about_job',
          "The job of the alert. The monitoring's own targets rank last, unless this is one of their jobs.",
        ),
      ],
      response: data(typeNamed('Changes')),
    },
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/diagnosis',
      right: 'read',
      summary: 'Explain an empty result',
      description: '`data` is null if the query has a result.',
      parameters: [query, queryTime],
      response: data(anyOf(typeNamed('QueryDiagnosis'), nothing)),
    },
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/query_parts',
      right: 'read',
      summary: 'List the subexpressions of a query',
      parameters: [query],
      response: data(typeNamed('QueryParts')),
    },
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/query_plan',
      right: 'read',
      summary: 'Show the plan of a query',
      description: 'Evaluates the query, and says where each operation has run and how many bytes have moved.',
      parameters: [
        query,
        queryTime,
        optional('step', 'Makes it a range query with this step, such as `1m`.'),
        optional('start', 'Start of the range. Required with `step`.', time),
        optional('end', 'End of the range. Required with `step`.', time),
      ],
      response: data(typeNamed('QueryPlan')),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/query_batch',
      right: 'read',
      summary: 'Run several queries',
      description:
        'Runs up to 500 queries, six at a time. As each ends, the response gets a line `{"index":0,"response":…}` ' +
        'with its position and with the result or error that it would get alone. Each has its own limits and ' +
        'timeout. Parameters in the URL apply to all, and only there can `extra_label` and `extra_filters[]` be set. ' +
        'A disconnect cancels all.',
      body: bareJson(typeNamed('QueryBatch')),
      response: { 'application/x-ndjson': text },
    },
    {
      methods: ['GET'],
      path: '/api/promhive/queries',
      right: 'read',
      summary: 'List running and slow queries',
      description: 'Lists the queries that clients are running on this server, and the slowest of the last hour.',
      response: data(typeNamed('QueriesOfServer')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/query_costs',
      right: 'read',
      summary: 'Find who loads the server',
      description:
        'Lists the totals of finished queries, the most expensive first. In a hive, they cover all nodes, and ' +
        'a warning names each node that is missing. A tenant gets only its own rows.',
      parameters: [
        optional('by', '`dashboard`, `caller`, `tenant`, `query` or `rule_group`. Default: `dashboard`.'),
        optional('range', '`1h` or `1d`. Default: `1h`.'),
        optional('limit', 'The most rows; 0 for all. Default: 20.', integer),
      ],
      response: data(typeNamed('QueryCostsData')),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/queries/stop',
      right: 'admin',
      needs: adminApi,
      summary: 'Stop a query',
      description: 'Responds with 404 if the query has already ended.',
      parameters: [required('id', 'The `id` of a running query.', integer)],
      response: data(nothing),
    },
  ],
}

export const cardinality: ApiTopic = {
  title: 'Cardinality',
  description: 'Find out why the number of series grows, and which metrics nobody reads.',
  guide: 'limits.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/cardinality/growth',
      right: 'read',
      summary: 'Find what has grown',
      description: 'Lists the metrics and labels with the most new series, and the likely cause.',
      parameters: [
        optional('window', 'Series count as new for this long. Default: `1h`.'),
        optional('match[]', 'Only series that match one of these selectors.', listOf(text)),
        optional('focusLabel', 'A label whose values are listed too.'),
        optional('limit', 'Maximum length of each list, up to 10,000. Default: 10.', integer),
      ],
      response: data(typeNamed('GrowthData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/cardinality/use',
      right: 'read',
      summary: 'Find who uses a metric',
      description: 'Lists the rules and dashboards that read each metric, and says when it was last queried.',
      parameters: [required('metric', 'The name of a metric; at most 200.', listOf(text))],
      response: data(typeNamed('MetricUseData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/cardinality/unused',
      right: 'read',
      summary: 'List unused metrics',
      description:
        'Lists the metrics that nobody has read for a week of observation or longer, with their bytes. A histogram or ' +
        'summary is one metric. Metrics about the health of targets and of the server are left out.',
      parameters: [],
      response: data(typeNamed('UnusedMetricsData')),
    },
  ],
}

export const diskSpace: ApiTopic = {
  title: 'Disk space',
  description: 'Find out how long the disk will last. In a hive, each node reports its own disk.',
  guide: 'retention.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/storage',
      right: 'read',
      summary: 'Measure the disk',
      description:
        'Reports the space in use, the blocks, a forecast, and the progress of the conversion to dense blocks.',
      response: data(typeNamed('StorageData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/storage/contents',
      right: 'read',
      summary: 'Find what takes the space',
      description:
        'Estimates the ten largest metrics and jobs in blocks and head, and what dense blocks would save. A tenant gets only its own series.',
      response: data(typeNamed('StorageContentsData')),
    },
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/storage/preview',
      right: 'read',
      summary: 'Try retention rules',
      description: 'Estimates what retention rules would keep, remove and need. It changes nothing.',
      parameters: [
        required('rules', 'The text of a file for `--storage.retention.file`.'),
        optional('file', 'Its name, for problems and warnings.'),
      ],
      response: data(typeNamed('RetentionPreviewData')),
    },
  ],
}

const ruleFile = required('rules', 'The text of a rule file.')

export const backtests: ApiTopic = {
  title: 'Backtests',
  description: 'Replay alerting rules on stored samples. Nothing is stored or sent.',
  guide: 'incidents.md#backtests',
  operations: [
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/backtest',
      right: 'read',
      summary: 'Backtest rules',
      description: 'Returns the alerts and notifications that the rules would have caused.',
      parameters: [
        ruleFile,
        required('start', 'Start of the range.', time),
        optional('end', 'End of the range. Default: now.', time),
      ],
      response: data(typeNamed('Backtest')),
    },
    {
      methods: ['GET', 'POST'],
      path: '/api/promhive/backtest/unit_test',
      right: 'read',
      summary: 'Make a unit test of a rule',
      description:
        'Returns a file for `promhive tool test rules`, with the samples that made the first alerting rule fire.',
      parameters: [
        ruleFile,
        required('time', 'When the rule began to fire.', time),
        optional('alert', 'Chooses one of its alerts, such as `{instance="a"}`.'),
      ],
      response: data(text),
    },
  ],
}

export const trial: ApiTopic = {
  title: 'Trial',
  description: 'Only `promhive try` has these paths.',
  guide: 'migration.md#run-a-trial',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/trial',
      right: 'read',
      summary: 'Show the report of a trial',
      response: data(typeNamed('TrialReport')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/trial/query',
      right: 'read',
      summary: 'Repeat a compared query',
      description: 'Evaluates the query with the engine of Promhive, as the comparison does.',
      parameters: [query, required('time', 'When to evaluate it, in Unix seconds.', number)],
      response: data(ref('QueryData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/trial/migration.md',
      right: 'read',
      summary: 'Read the migration guide',
      response: { 'text/plain': text },
    },
  ],
}
