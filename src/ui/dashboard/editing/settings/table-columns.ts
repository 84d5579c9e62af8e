// The columns of a table as the editor lists them: by their names before the last `organize` hides or renames them.
import type { PanelData } from '../../../../../protocols/http/dashboards.ts'
import { displayOf } from '../../fields.ts'
import { nameOf, type Frame } from '../../frames.ts'
import { record, text } from '../../transformations/options.ts'
import { transformed } from '../../transformations/tables.ts'

export type Column = Readonly<{
  name: string
  /** '' if it is not renamed. */
  title: string
  isShown: boolean
  /** Whether a setting for several columns hides it, which the editor does not change. */
  isLocked: boolean
}>

export function columnsOf(panel: PanelData, untransformed: readonly Frame[]): readonly Column[] {
  const last = panel.transformations.at(-1)
  const organize = last?.id === 'organize' && !('frames' in last.options) ? [last] : []
  const frames = transformed(
    untransformed,
    panel.transformations.slice(0, panel.transformations.length - organize.length),
  )
  const shared = { ...panel, overrides: panel.overrides.filter(({ matcher }) => matcher !== 'byName') }
  const columns = frames.flatMap((frame) =>
    frame.fields.map((field): Column => {
      const name = nameOf(field, frame)
      const title = text(record(organize[0]?.options['renameByName'])[name])
      const renamed = { ...field, title: title || name }
      const display = displayOf(panel, renamed, frame)
      const isKept = transformed([{ ...frame, fields: [{ ...field, legend: name }] }], organize).length > 0
      const isShown = isKept && display.isHidden !== true
      return {
        name,
        title: display.displayName ?? title,
        isShown,
        isLocked: !isShown && displayOf(shared, renamed, frame).isHidden === true,
      }
    }),
  )
  return [...new Map(columns.map((column) => [column.name, column])).values()]
}
