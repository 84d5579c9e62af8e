// The file of --storage.limits.file.
import { utf8Bytes } from '../base/bytes.ts'
import { limits } from '../base/limits.ts'
import { quote } from '../model/labels.ts'
import { byMemory, byTotal, type SeriesLimits } from '../model/series-limits.ts'
import type { ConfigProblem } from '../schema/problem.ts'
import { bool, field, list, map, optional, Reader, struct, text, uint } from '../schema/schema.ts'
import { parseYaml } from '../yaml/tree.ts'
import { directoryOf, readText, type ConfigFiles } from './config-files.ts'

const labelLimit = struct(
  'LabelLimit',
  { by: field(text()), max_series: field(optional(uint())), except: field(map(uint(), 'map[string]uint')), enforce: field(bool(), true) },
  {
    check({ by, max_series, except }, report) {
      if (by === '') report(null, 'missing "by", the name of a label')
      else if (by === byTotal || by === byMemory) report('by', `the name ${quote(by)} is reserved`)
      if (max_series === null && Object.keys(except).length === 0) report(null, 'missing "max_series"')
    },
  },
)

const limitsFile = struct(
  'SeriesLimits',
  { max_series: field(uint()), limits: field(list(labelLimit, '[]LabelLimit', 'empty limit')) },
  {
    check(file, report) {
      file.limits.forEach(({ by }, i) => {
        if (file.limits.findIndex((other) => other.by === by) < i) report(['limits', i, 'by'], `a second limit by ${quote(by)}`)
      })
      const bytes = utf8Bytes(JSON.stringify(file)).length
      if (bytes > limits.seriesLimitsBytesMax) report('limits', `the limits take ${bytes} bytes, more than ${limits.seriesLimitsBytesMax}`)
    },
  },
)

/** Returns null after adding at least one problem. */
export function loadSeriesLimits(path: string, files: Pick<ConfigFiles, 'readFile'>, problems: ConfigProblem[]): SeriesLimits | null {
  const source = readText(path, files, problems)
  if (source === null) return null
  const tree = parseYaml(source, path)
  const reader = new Reader(tree, { file: path, directory: directoryOf(path) })
  const file = tree.problems.length > 0 ? undefined : limitsFile.read(tree.root, reader, '')
  for (const problem of [...tree.problems, ...reader.problems]) problems.push(problem)
  if (file === undefined || reader.problems.length > 0) return null
  return {
    seriesMax: file.max_series,
    labels: file.limits.map(({ by, max_series, except, enforce }) => {
      return { by, seriesMax: max_series ?? 0, except: Object.entries(except), isEnforced: enforce }
    }),
  }
}
