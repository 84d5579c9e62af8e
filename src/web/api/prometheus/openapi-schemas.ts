// Schemas of responses for the OpenAPI document, equivalent to the types in protocols/http/prometheus-responses.ts.
// They have the same names as in Prometheus' document, so that generated clients work with both servers.

export type Schema = Readonly<Record<string, unknown>>

export const text: Schema = { type: 'string' }
export const flag: Schema = { type: 'boolean' }
export const integer: Schema = { type: 'integer', format: 'int64' }
const float: Schema = { type: 'number', format: 'double' }
const seconds: Schema = { ...float, description: 'Seconds.' }
const milliseconds: Schema = { ...integer, description: 'Milliseconds since 1970.' }
const dateTime: Schema = { type: 'string', format: 'date-time' }

export const ref = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` })
export const listOf = (items: Schema): Schema => ({ type: 'array', items })
export const oneOfTexts = (...values: readonly string[]): Schema => ({ type: 'string', enum: values })
export const mapOf = (values: Schema): Schema => ({ type: 'object', additionalProperties: values })
export const described = (schema: Schema, description: string): Schema => ({ ...schema, description })
/** A list of exactly two items, each of which has one of these forms. */
const pair = (...forms: readonly Schema[]): Schema => ({
  type: 'array',
  items: { oneOf: forms },
  minItems: 2,
  maxItems: 2,
})

/** An object. Fields whose name ends with `?` are optional. With `open`, further fields are allowed. */
export function record(fields: Readonly<Record<string, Schema>>, { open = false } = {}): Schema {
  const entries = Object.entries(fields)
  const required = entries.map(([name]) => name).filter((name) => !name.endsWith('?'))
  return {
    type: 'object',
    properties: Object.fromEntries(entries.map(([name, schema]) => [name.replace(/\?$/, ''), schema])),
    ...(required.length > 0 && { required }),
    ...(!open && { additionalProperties: false }),
  }
}

/** Fields with the same schema. Their names are separated by spaces. */
const fieldsOfType = (schema: Schema, names: string): Readonly<Record<string, Schema>> =>
  Object.fromEntries(names.split(' ').map((name) => [name, schema]))

const number: Schema = { type: 'number' }
const floatPoint = described(pair(number, text), 'A time in seconds and a value as text.')
const histogramPoint = described(pair(number, ref('HistogramValue')), 'A time in seconds and a native histogram.')
/** The time of a query's step, and its number of samples. */
const stepSamples = pair(number)
const stats: Schema = ref('QueryStats')
const cost: Schema = ref('QueryCostComparison')

/** The `data` of a query's response with this `resultType`. */
const queryResult = (kind: string, values: Schema): Schema =>
  record({ resultType: oneOfTexts(kind), result: values, 'stats?': stats, 'cost?': cost })
const health = { health: oneOfTexts('up', 'down', 'unknown') }
const ruleFields = {
  ...fieldsOfType(text, 'name query'),
  labels: ref('Labels'),
  health: oneOfTexts('unknown', 'ok', 'err'),
  'lastError?': text,
  evaluationTime: seconds,
  lastEvaluation: dateTime,
  'emptySelectors?': listOf(
    record({
      ...fieldsOfType(text, 'selector message'),
      reason: oneOfTexts('unknown', 'ended', 'labels'),
      'lastSample?': dateTime,
      'vanished?': record(fieldsOfType(text, 'metric job instance')),
    }),
  ),
}

/** Schemas that several responses share, by the name in references. */
export const sharedSchemas: Readonly<Record<string, Schema>> = {
  Error: described(
    record({ status: oneOfTexts('success', 'error'), errorType: text, error: text }),
    'What every failure answers. errorType is one of bad_data, execution, canceled, timeout, internal, not_found, unavailable, not_acceptable.',
  ),
  Timestamp: described(
    {
      oneOf: [
        { ...dateTime, description: 'RFC 3339.' },
        { type: 'number', format: 'unixtime', description: 'Seconds since 1970.' },
      ],
    },
    'A point in time.',
  ),
  Duration: described(
    {
      oneOf: [
        {
          type: 'string',
          format: 'duration',
          description: 'Units from large to small: y, w, d, h, m, s, ms; such as 1h30m.',
        },
        { type: 'number', format: 'float', description: 'Seconds.' },
      ],
    },
    'A length of time.',
  ),
  Labels: described(mapOf(text), 'Label values by name.'),
  QueryData: {
    anyOf: [
      queryResult('vector', listOf({ anyOf: [ref('FloatSample'), ref('HistogramSample')] })),
      queryResult('matrix', listOf({ anyOf: [ref('FloatSeries'), ref('HistogramSeries'), ref('MixedSeries')] })),
      queryResult('scalar', floatPoint),
      queryResult('string', floatPoint),
    ],
  },
  QueryStats: described(
    record({
      timings: record(
        fieldsOfType(
          seconds,
          'evalTotalTime resultSortTime queryPreparationTime innerEvalTime execQueueTime execTotalTime',
        ),
      ),
      samples: record({
        'totalQueryableSamplesPerStep?': listOf(stepSamples),
        totalQueryableSamples: integer,
        'samplesReadPerStep?': listOf(stepSamples),
        ...fieldsOfType(integer, 'samplesRead seriesTouched peakSamples'),
      }),
    }),
    'Where the request asked for statistics. Those of every step need --enable-feature=promql-per-step-stats and stats=all.',
  ),
  CostEstimate: record({ seriesTouched: integer, samplesRead: integer }),
  ActualCost: record({ seriesTouched: integer, samplesRead: integer, 'peakSamples?': integer }),
  QueryCostComparison: described(
    record({ estimated: ref('CostEstimate'), actual: ref('ActualCost') }),
    'Where the request asked for it, with --enable-feature=query-cost.',
  ),
  QueryCostData: record({ estimate: ref('CostEstimate') }),
  FloatSample: record({ metric: ref('Labels'), value: floatPoint }),
  HistogramSample: record({ metric: ref('Labels'), histogram: histogramPoint }),
  FloatSeries: record({ metric: ref('Labels'), values: listOf(floatPoint) }),
  HistogramSeries: record({ metric: ref('Labels'), histograms: listOf(histogramPoint) }),
  MixedSeries: record({ metric: ref('Labels'), values: listOf(floatPoint), histograms: listOf(histogramPoint) }),
  HistogramValue: record({
    count: text,
    sum: text,
    'buckets?': described(
      listOf(listOf({ oneOf: [number, text] })),
      'Each: how its bounds count (0 to 3), lower bound, upper bound, observations.',
    ),
  }),
  Exemplar: record({
    labels: ref('Labels'),
    value: text,
    timestamp: { ...number, description: 'Seconds since 1970.' },
  }),
  SeriesExemplars: record({ seriesLabels: ref('Labels'), exemplars: listOf(ref('Exemplar')) }),
  Metadata: record({ type: text, unit: text, help: text }),
  MetricMetadata: record({ target: ref('Labels'), 'metric?': text, type: text, help: text, unit: text }),
  Target: record({
    ...fieldsOfType(ref('Labels'), 'discoveredLabels labels'),
    ...fieldsOfType(text, 'scrapePool scrapeUrl globalUrl lastError'),
    lastScrape: dateTime,
    lastScrapeDuration: seconds,
    ...health,
    ...fieldsOfType(text, 'scrapeInterval scrapeTimeout'),
    'pausedUntil?': dateTime,
    'ownerReason?': text,
  }),
  DroppedTarget: record({ discoveredLabels: ref('Labels'), scrapePool: text }),
  TargetDiscovery: record({
    activeTargets: listOf(ref('Target')),
    droppedTargets: listOf(ref('DroppedTarget')),
    droppedTargetCounts: described(
      { type: ['object', 'null'], additionalProperties: integer },
      'By scrape pool; null if the request was only for active targets.',
    ),
  }),
  TargetOverview: record({
    labels: ref('Labels'),
    ...fieldsOfType(text, 'scrapeUrl lastError'),
    lastScrape: dateTime,
    lastScrapeDuration: seconds,
    ...health,
    'pausedUntil?': dateTime,
    'ownerReason?': text,
    'probe?': oneOfTexts('failed', 'notRun'),
  }),
  TargetsOverview: record({
    counts: record({ up: integer, down: integer, unknown: integer }),
    reasons: listOf(record({ reason: text, count: integer })),
    pools: listOf(
      record({ name: text, up: integer, down: integer, unknown: integer, targets: listOf(ref('TargetOverview')) }),
    ),
  }),
  DiscoveryTrouble: record({ scrapePool: text, alertmanagers: text, mechanism: text, reason: text, since: dateTime }),
  ScrapePoolsDiscovery: record({ scrapePools: listOf(text) }),
  ScrapePoolConfigData: record({ yaml: text }),
  Config: described(
    record({
      'source_labels?': listOf(text),
      ...fieldsOfType(text, 'separator? regex?'),
      'modulus?': integer,
      ...fieldsOfType(text, 'target_label? replacement? action?'),
    }),
    'A relabelling rule.',
  ),
  RelabelStep: record({ rule: ref('Config'), output: ref('Labels'), keep: flag }),
  RelabelStepsResponse: record({ steps: listOf(ref('RelabelStep')) }),
  RecordingRule: record({ type: oneOfTexts('recording'), ...ruleFields }),
  AlertingRule: record({
    type: oneOfTexts('alerting'),
    ...ruleFields,
    state: oneOfTexts('inactive', 'pending', 'firing', 'unknown'),
    ...fieldsOfType(seconds, 'duration keepFiringFor'),
    annotations: ref('Labels'),
    alerts: described({ type: ['array', 'null'], items: ref('Alert') }, 'Null if the request excluded alerts.'),
  }),
  RuleGroup: record({
    ...fieldsOfType(text, 'name file'),
    rules: listOf({ anyOf: [ref('RecordingRule'), ref('AlertingRule')] }),
    interval: seconds,
    limit: integer,
    evaluationTime: seconds,
    lastEvaluation: dateTime,
    'pausedUntil?': dateTime,
    'ownerReason?': text,
    'warmUpUntil?': dateTime,
    'owner?': ref('Labels'),
    'saved?': record(fieldsOfType(text, 'tenant namespace version')),
  }),
  RuleDiscovery: record({ groups: listOf(ref('RuleGroup')), 'groupNextToken?': text }),
  Alert: record({
    ...fieldsOfType(ref('Labels'), 'labels annotations'),
    ...fieldsOfType(text, 'state value'),
    ...fieldsOfType(dateTime, 'activeAt? keepFiringSince?'),
  }),
  AlertDiscovery: record({ alerts: listOf(ref('Alert')) }),
  AlertmanagerTarget: record({ url: text }),
  AlertmanagerDiscovery: record(
    fieldsOfType(listOf(ref('AlertmanagerTarget')), 'activeAlertmanagers droppedAlertmanagers'),
  ),
  StatusConfigData: record({ yaml: text }),
  RuntimeInfo: record({
    startTime: dateTime,
    ...fieldsOfType(text, 'CWD hostname'),
    serverTime: dateTime,
    reloadConfigSuccess: flag,
    lastConfigTime: dateTime,
    corruptionCount: integer,
    goroutineCount: described(integer, 'What the process waits for: there are no goroutines.'),
    GOMAXPROCS: described(integer, 'Number of threads: the main thread and the storage workers.'),
    GOMEMLIMIT: integer,
    ...fieldsOfType(text, 'GOGC GODEBUG storageRetention'),
    'timeZoneData?': described(text, 'Where time zones come from, and the version of that data.'),
  }),
  PrometheusVersion: record({
    ...fieldsOfType(text, 'version revision branch buildUser buildDate'),
    goVersion: described(text, 'The version of Node.'),
    'features?': record({ ruler_config_api: text }),
  }),
  HeadStats: record({
    numSeries: integer,
    numLabelPairs: integer,
    chunkCount: integer,
    minTime: milliseconds,
    maxTime: milliseconds,
  }),
  TSDBStat: record({ name: text, value: integer }),
  TSDBStatus: record({
    headStats: ref('HeadStats'),
    ...fieldsOfType(
      listOf(ref('TSDBStat')),
      'seriesCountByMetricName labelValueCountByLabelName memoryInBytesByLabelName seriesCountByLabelValuePair seriesCountByFocusLabelValue?',
    ),
    ...fieldsOfType(integer, 'totalSeries?'),
  }),
  BlockDesc: record({ ulid: text, minTime: milliseconds, maxTime: milliseconds }),
  BlockStats: record(
    fieldsOfType(integer, 'numSamples? numSeries? numChunks? numTombstones? numFloatSamples? numHistogramSamples?'),
    { open: true },
  ),
  BlockMetaCompaction: record(
    {
      level: integer,
      'sources?': listOf(text),
      'parents?': listOf(ref('BlockDesc')),
      'failed?': flag,
      'deletable?': flag,
      'hints?': listOf(text),
    },
    { open: true },
  ),
  BlockMeta: described(
    record(
      {
        ulid: text,
        minTime: milliseconds,
        maxTime: milliseconds,
        'stats?': ref('BlockStats'),
        compaction: ref('BlockMetaCompaction'),
        version: integer,
      },
      { open: true },
    ),
    'The block’s meta.json as it is on disk.',
  ),
  StatusTSDBBlocksData: record({ blocks: listOf(ref('BlockMeta')) }),
  StatusWALReplayData: record({ min: integer, max: integer, current: integer }),
  DataStruct: record({ name: text }),
  Notification: record({ text, date: dateTime, active: flag, 'details?': listOf(text), 'manual?': text }),
}

/** The body of a successful response. */
export const envelope = (data: Schema): Schema =>
  record({ status: oneOfTexts('success', 'error'), data, 'warnings?': listOf(text), 'infos?': listOf(text) })
