// The reader for each format that consists of lines.
import type { Dialect, LineReader } from './line-reader.ts'
import { OpenMetricsLines } from './openmetrics-lines.ts'
import { TextLines } from './text-lines.ts'

export const lineReaderFor = (dialect: Dialect): LineReader =>
  dialect === 'text' ? new TextLines() : new OpenMetricsLines()
