// The responses of /api/promhive/storage*: what takes the space of one server's or node's disk, and how long it lasts.

export type SpaceKind = 'blocks' | 'denseBlocks' | 'head' | 'log' | 'snapshots' | 'bucketCache' | 'other'

export type StorageData = Readonly<{
  nowMs: number
  /** If so, all figures are those of the node that responds. */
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
  retention: Readonly<{ timeMs: number; sizeBytes: number }>
  /** Estimates; null if there are too few recent blocks. */
  forecast: StorageForecast | null
  /** The blocks, oldest first. Overlapping ones share a period, and so do neighbours if there are very many. */
  periods: readonly BlockPeriod[]
  /** Null without `--storage.dense-after`. */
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
  /** What it can take, within the size limit and without the disk's reserve; null if nothing limits it. */
  roomBytes: number | null
  /** The limit that is reached first. `disk` means that the disk fills up. */
  limit: 'time' | 'size' | 'disk' | 'none'
  /** The retention time that fits into `roomBytes`. */
  fitsMs: number | null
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
  afterMs: number
  denseBlocks: number
  /** Plain blocks that are old enough, including those that are held. */
  pendingBlocks: number
  pendingBytes: number
  /** Since the server started. */
  savedBytes: number
  /** Why blocks are not converted now. */
  holds: readonly Readonly<{ why: string; blocks: number }>[]
}>

export type NamedBytes = Readonly<{ name: string; bytes: number }>

/** Estimates from a sample of the series in blocks. */
export type StorageContentsData = Readonly<{
  /** The largest first. */
  metrics: readonly NamedBytes[]
  /** The name is empty for series without a job. */
  jobs: readonly NamedBytes[]
  sampledSeries: number
  /** Blocks of the sample that could not be read. */
  skippedBlocks: number
  /** The size of the plain blocks now, and as dense blocks. Null for tenants, and with too few samples. */
  dense: Readonly<{ plainBytes: number; denseBytes: number }> | null
}>
