// The responses of /api/promhive/storage*: what takes the space of one server's or node's disk, and how long it lasts.
import type { RulePreview } from './usage/retention-preview.ts'
import type { RetentionRulesStatus } from './retention-rules.ts'

export type SpaceKind = 'blocks' | 'denseBlocks' | 'head' | 'log' | 'snapshots' | 'bucketCache' | 'other'

export type StorageData = Readonly<{
  nowMs: number
  /** In a hive, all figures are those of the node that responds. */
  isInHive: boolean
  hasBucket: boolean
  /** The file system of the data directory, as `df` gives it; null if it reports no size. */
  disk: Readonly<{
    usedBytes: number
    freeBytes: number
    /** The last free bytes, which are kept for new samples. */
    reserveBytes: number
  }> | null
  directory: DirectoryUsage
  /** The start of the oldest block or head on this disk; null without samples. */
  oldestMs: number | null
  /** 0 means no limit. A percentage is given in bytes. */
  retention: Readonly<{
    timeMs: number
    sizeBytes: number
    /** How long the series of availability are kept; absent unless that is longer than they would be anyway. */
    availabilityMs?: number
  }>
  /** Estimates; null if no samples arrive, and no block is recent. */
  forecast: StorageForecast | null
  /** One for each retention rule, and one for the other series, unless a rule matches all. */
  rules: readonly RulePreview[]
  /** Null without `--storage.retention.file`. */
  rulesStatus: RetentionRulesStatus | null
  /** The same rules as a file, without its comments. */
  rulesText: string | null
  /** The blocks, oldest first. Overlapping ones share a period, and so do neighbours if there are very many. */
  periods: readonly BlockPeriod[]
  /** Null unless old blocks are converted to dense ones. */
  conversion: ConversionProgress | null
}>

export type DirectoryUsage = Readonly<{
  /** As `du` counts them. */
  bytes: Readonly<Record<SpaceKind, number>>
  /** The part of the blocks that has other hard links, so that retention does not free it. */
  linkedBytes: number
  /** False if some files were not counted, because they are unreadable or too many. */
  isComplete: boolean
}>

export type StorageForecast = Readonly<{
  /** What a day of new samples adds to the blocks, without what retention removes. */
  bytesPerDay: number
  bytesPerSample: number
  /** What the data directory will take with all samples of the retention time; null without such a time. */
  neededBytes: number | null
  /** The space that the data directory may take, given the size limit and the disk's reserve; null without a limit. */
  roomBytes: number | null
  /** The limit that is reached first. `disk` means that the disk fills up. */
  limit: 'time' | 'size' | 'disk' | 'none'
  /**
   * The retention time that fits into `roomBytes`. With the limit `size`, the least history that is kept: blocks are
   * removed whole, so the stored history varies between this and `keepsMsMax`.
   */
  fitsMs: number | null
  keepsMsMax: number | null
  /** With the limit `disk`, the time until only the reserve is left. */
  fullInMs: number | null
}>

export type BlockPeriod = Readonly<{
  startMs: number
  endMs: number
  blocks: number
  bytes: number
  /** The part of `bytes` that is in dense blocks. */
  denseBytes: number
}>

export type ConversionProgress = Readonly<{
  /** The age from which blocks are converted. */
  afterMs: number
  denseBlocks: number
  /** Plain blocks that are old enough, including those in `holds`. */
  pendingBlocks: number
  pendingBytes: number
  /** Since the server started. */
  savedBytes: number
  /** Why blocks are not converted now. */
  holds: readonly Readonly<{ why: string; blocks: number }>[]
}>

export type NamedBytes = Readonly<{ name: string; bytes: number }>

/** Estimates from a sample of the series in the blocks and the head. */
export type StorageContentsData = Readonly<{
  /** The largest first. */
  metrics: readonly NamedBytes[]
  /** The name is empty for series without a job. */
  jobs: readonly NamedBytes[]
  /** The series that were read in blocks. */
  sampledSeries: number
  /** Blocks of the sample that could not be read. */
  skippedBlocks: number
  /** The size of the plain blocks now, and as dense blocks. Null for tenants, and with too few samples. */
  dense: Readonly<{ plainBytes: number; denseBytes: number }> | null
}>

/** What retention rules would do. */
export type RetentionPreviewData = Readonly<{
  nowMs: number
  /** Errors in the rules, each with its line number. With problems, there are no rules and no forecast. */
  problems: readonly string[]
  warnings: readonly string[]
  /** The general retention that the figures assume: the server's, unless a rule needs a longer one. 0 for none. */
  generalMs: number
  rules: readonly RulePreview[]
  /** The forecast with these rules. `presentForecast` is the one with the server's own rules. */
  forecast: StorageForecast | null
  presentForecast: StorageForecast | null
}>
