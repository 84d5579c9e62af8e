// The response of /api/promhive/history, about the samples in the object storage bucket. Times are in ms since 1970.

export type HistoryOverview = Readonly<{
  /** `s3://name/prefix` or a directory. */
  bucket: string
  /** The time of the last listing; null if there was none. */
  listedMs: number | null
  /** This server's own samples are in the bucket up to this time; null if none are. */
  uploadedUntilMs: number | null
  /** Sorted: those of this server (`isOwn`) first, then by labels and resolution. */
  groups: readonly HistoryGroup[]
  /** Blocks that are not yet uploaded, from oldest to newest. */
  waiting: readonly Readonly<{ startMs: number; endMs: number }>[]
  /** Blocks without meta.json: they are being uploaded, or their upload was interrupted. */
  partialBlocks: number
  /** Descriptions of problems, in sentences. */
  problems: readonly string[]
}>

/** The part of an overview that differs between the nodes of a hive. */
export type HistoryWork = Pick<HistoryOverview, 'waiting' | 'problems'> & Readonly<{ node: string }>

/** The blocks of one server and resolution that queries read. */
export type HistoryGroup = Readonly<{
  /** The server's external labels. */
  labels: Readonly<Record<string, string>>
  isOwn: boolean
  /** The distance between points; 0 for samples as they were scraped. */
  resolutionMs: number
  startMs: number
  endMs: number
  blocks: number
  bytes: number
  /** Times between the first and last block that no block covers. */
  gaps: readonly Readonly<{ startMs: number; endMs: number }>[]
}>
