import { assert } from './assert.ts'
import { dayMs } from './time/units.ts'

/** Limits of all input from outside. Relations between them are asserted below. */
export const limits = {
  /** Number of messages that wait for an actor before further ones are refused. */
  mailboxMessagesMax: 1_024,
  /** Size of a segment of the write-ahead log. */
  walSegmentBytes: 128 << 20,
  /** Size of a record in the log, without its header. */
  walRecordBytesMax: 32 << 20,
  /** A write batch is closed when it reaches this size. */
  batchBytes: 256 << 10,
  /** Number of labels of a series. */
  labelsPerSeriesMax: 1_000,
  /** Total size of the label names and values of a series. */
  labelBytesPerSeriesMax: 256 << 10,
  /** Size of a remote write request, compressed and decompressed. */
  remoteWriteCompressedBytesMax: 32 << 20,
  remoteWriteDecompressedBytesMax: 128 << 20,
  /**
   * A sender's backlog is accepted back to the retention time, and at least up to this age: the retention may be by
   * size only, or short because a bucket has the history.
   */
  backlogMsMin: 7 * dayMs,
  /**
   * An HA pair is two servers that send the same targets by remote write; an election chooses whose samples are kept.
   * Each target has a separate election, up to this number of targets.
   */
  pairTargetsMax: 100_000,
  /** Number of different HA pairs whose targets have equal labels. */
  pairsPerTargetMax: 256,
  /** Total size of the metadata from remote write and OTLP. */
  writtenMetadataBytesMax: 16 << 20,
  /** Length of the name, help and unit of one metric in that metadata. */
  writtenMetadataCharsMax: 8_192,
  /** Size of an OTLP request in JSON after decompression. It is parsed in one step. */
  otlpJsonBytesMax: 16 << 20,
  /** Size of a scrape response after decompression, if `body_size_limit` is 0. */
  scrapeBodyBytesMax: 256 << 20,
  /** Size of a dashboard's file. */
  dashboardBytesMax: 4 << 20,
  /** Nesting depth of a dashboard that is edited. */
  dashboardDepthMax: 100,
  /** Number of dashboard files in a directory. */
  dashboardFilesMax: 1_000,
  /** Size of a saved rule group or Alertmanager configuration. */
  savedYamlBytesMax: 1 << 20,
  /** Number and total size of one owner's saved documents of one kind. */
  savedDocumentsMax: 1_000,
  savedBytesMax: 16 << 20,
  /** Length of a PromQL query. */
  queryBytesMax: 1 << 20,
  /** Nesting depth of a PromQL query. */
  queryDepthMax: 400,
  /**
   * Height of the syntax tree, including chains such as `a or b or c …`, because recursive functions walk through it.
   */
  queryHeightMax: 1_000,
  /**
   * Total indentation of a formatted query, and also the total length of the texts of all its subexpressions. Both grow
   * with the square of the syntax tree's height.
   */
  queryPrintedCharsMax: 32 << 20,
  /** Number of steps in a range query. */
  queryPointsMax: 11_000,
  /** Number of steps at which any part of a query, such as a subquery, is evaluated. */
  querySamplesMax: 50_000_000,
  /**
   * Memory of the join operands that one request sends to the shards. The storage worker that coordinates the query
   * evaluates further joins itself.
   */
  joinSidesBytesMax: 16 << 20,
  /** Size of a request with alerts or a silence for an Alertmanager. */
  alertsBodyBytesMax: 64 << 20,
  /** Size of all silences of an Alertmanager together, as they are stored. */
  silencesBytesMax: 64 << 20,
  /** Size of a YAML file with configuration or rules. */
  configBytesMax: 64 << 20,
  /** Rules in the file of `--storage.retention.file`. Every series of a block is tested against them. */
  retentionRulesMax: 1_000,
  /**
   * Size of the limits in the file of `--storage.limits.file`, as JSON. They are part of every log record that
   * introduces the labels of a series.
   */
  seriesLimitsBytesMax: 64 << 10,
} as const

/** Limits of one alerting rule, besides its share of the memory. */
export const alertLimits = {
  /** Memory that the rule always gets, whatever other rules use: about ten alerts. */
  ruleBytesMin: 32 << 10,
  /** Length below which annotations are not shortened. */
  annotationCharactersMin: 256,
  /** Execution steps of one template, for all alerts together. */
  stepsMax: 50_000_000,
  /** Execution steps that a template gets for each alert at least, however many alerts share `stepsMax`. */
  stepsMin: 10_000,
  /** Series in the results of templates' queries that are kept for the next alert. */
  cachedRowsMax: 10_000,
  /** Number of new series per hour that are exempt from series limits. An alert has up to three series. */
  exemptSeries: { ofTenant: 30, other: 10_000 },
} as const

/** Limits of the Alertmanager configuration that one tenant saves. */
export const savedRoutesLimits = {
  /** Size of the document, with its templates. */
  bytesMax: 256 << 10,
  /** Number of routes; the same for integrations, and for inhibition rules. */
  entriesMax: 200,
  groupIntervalMsMin: 1_000,
} as const

/** Limits of one backtest, which evaluates rules over stored samples to show which alerts they would have raised. */
export const backtestLimits = {
  /** Size of the rule file in a request. */
  rulesBytesMax: 256 << 10,
  /** Evaluations of all rules together, for a request and for the tool. */
  evaluationsMax: 1_000_000,
  toolEvaluationsMax: 50_000_000,
  /** Number of series that a rule returns in one evaluation. */
  seriesMax: 1_000,
  /** Number of times that alerts become active. */
  periodsMax: 20_000,
  /** Total characters in the labels and annotations of those alerts. */
  textMax: 16 << 20,
  /** Number of failed evaluations of a rule. */
  failuresMax: 1_000,
  /** Number of samples that are read for the alerts of other rules. */
  otherSamplesMax: 2_000_000,
  /** Number of times that the alerts of other rules are sent to the Alertmanager in a backtest. */
  otherPostingsMax: 200_000,
  /** Number of backtests that a server runs at the same time. */
  concurrencyMax: 2,
} as const

assert(limits.walRecordBytesMax * 2 <= limits.walSegmentBytes, 'a WAL segment must hold two of the largest records')
assert(limits.batchBytes * 2 <= limits.walRecordBytesMax, 'a full batch must fit a WAL record')
