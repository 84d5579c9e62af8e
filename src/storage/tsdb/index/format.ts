// The index file, big-endian. Source: prometheus tsdb/docs/format/index.md, tsdb/index/index.go.
//
//   ┌ magic 0xBAAAD700 <u32> │ version <u8> │ symbols │ series, each at a multiple of 16 │ postings │ postings offset table │ TOC ┐
//
//   symbols    ┌ length <u32> │ count <u32> │ (length <uvarint> │ UTF-8) … │ CRC ┐   sorted; referenced by position (in v1: by file offset)
//   series     ┌ length <uvarint> │ labels <uvarint> │ (name, value <uvarint>) … │ chunks <uvarint> │ t0 <varint> │ max − min │ ref <uvarint> │
//              (min − max before │ max − min <uvarint> │ Δref <varint>) … │ CRC ┐   referenced by file offset / 16 (in v1: by file offset)
//   postings   ┌ length <u32> │ count <u32> │ series <u32> … │ CRC ┐
//   table      ┌ length <u32> │ count <u32> │ (2 <u8> │ name │ value │ offset <uvarint>) … │ CRC ┐   sorted; first comes "" = "", all series
//   TOC        ┌ offsets of symbols, series, label indices, their table, postings, postings table <u64> │ CRC ┐
//
// A length does not include itself or the CRC. Label indices are neither written nor read any more.
export const indexMagic = 0xbaaad700
export const indexHeaderBytes = 5
export const crcBytes = 4
const tocEntries = 6
export const tocEntryBytes = 8
export const tocBytes = tocEntries * tocEntryBytes + crcBytes
export const seriesAlign = 16
/** The posting list of all series has this as its label name and as its value. */
export const allSeriesKey = ''
/** What the postings table gives, in place of an offset, for a label pair that it lacks. */
export const noPostings = -1
/** The version that is written. Versions 1 and 3 can be read as well. */
export const indexVersion = 2
/**
 * A dense block has floats in Promhive's own encoding. Its index has the format of version 2, but this version number,
 * so that Prometheus refuses to start.
 * With only an unknown meta.json, Prometheus would skip the block, and answer queries without its samples.
 */
export const denseIndexVersion = 100

/** The table of contents: the file offset of each section. */
export type Toc = Readonly<{
  symbols: number
  series: number
  labelIndices: number
  labelIndicesTable: number
  postings: number
  postingsTable: number
}>
