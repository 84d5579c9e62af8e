// Lists the columns of a table panel for the editor, where users hide and rename them.
//
// A column can be hidden or renamed in two ways: by an override of the panel, or by Grafana's transformation
// `organize`. If the last transformation is an `organize`, columns are listed as they are before that step, so that
// hidden ones still appear. A frame is a table of results, and a field is one of its columns.
import type { PanelData } from '../../../../../../protocols/http/dashboards/dashboards.ts'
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
  // A list of one step or none. The option `frames` would restrict the step to some queries
  const organize = last?.id === 'organize' && !('frames' in last.options) ? [last] : []
  const frames = transformed(
    untransformed,
    panel.transformations.slice(0, panel.transformations.length - organize.length),
  )

  // The panel without its overrides for single columns
  const withSharedOverrides = { ...panel, overrides: panel.overrides.filter(({ matcher }) => matcher !== 'byName') }
  const columns = frames.flatMap((frame) =>
    frame.fields.map((field): Column => {
      const name = nameOf(field, frame)
      const title = text(record(organize[0]?.options['renameByName'])[name])
      const renamed = { ...field, title: title || name }
      const display = displayOf(panel, renamed, frame)

      // If `organize` hides this column, nothing remains of a frame with only this column
      const isKept = transformed([{ ...frame, fields: [{ ...field, legend: name }] }], organize).length > 0
      const isShown = isKept && display.isHidden !== true
      return {
        name,
        title: display.displayName ?? title,
        isShown,
        isLocked: !isShown && displayOf(withSharedOverrides, renamed, frame).isHidden === true,
      }
    }),
  )

  // Several frames may have a column of the same name
  return [...new Map(columns.map((column) => [column.name, column])).values()]
}
