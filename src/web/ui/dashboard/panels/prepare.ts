// Turns the responses to a panel's queries into the frames that it shows. This code is loaded while the first queries
// run.
import type { PanelData, PanelKind } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { itemsOf, requestPatterns, type Item } from '../fields.ts'
import { framesOf, withPadding, type Frame } from '../frames.ts'
import { settlePatterns } from '../patterns/patterns.ts'
import type { PanelRequest } from '../queries.ts'
import type { QueryResponse } from '../../server/query-batches.ts'

/** These panels show steps without a sample as gaps. */
const kindsWithGaps: readonly PanelKind[] = ['graph', 'timeline', 'heat']

/** `frames` are the results as tables, and `items` their fields with the settings that apply to each. */
export async function preparedFrames(
  panel: PanelData,
  answers: readonly (QueryResponse & Readonly<{ request: PanelRequest }>)[],
): Promise<Readonly<{ frames: readonly Frame[]; untransformed: readonly Frame[]; items: readonly Item[] }>> {
  const hasSeveralTables = panel.queries.filter(({ format, isHidden }) => format === 'table' && !isHidden).length > 1
  const untransformed = answers.flatMap(({ request, data }) => framesOf(request, data, hasSeveralTables, panel.kind))

  // Few panels have transformations, so their code is loaded separately
  const transformer = panel.transformations.length > 0 ? await import('../transformations/tables.ts') : null

  // Regular expressions of the dashboard that may be slow run in a worker, and match nothing until their results have
  // arrived. So these steps are repeated until no result was missing.
  for (;;) {
    const transformed = transformer?.transformed(untransformed, panel.transformations) ?? untransformed
    const frames = kindsWithGaps.includes(panel.kind) ? transformed.map(withPadding) : transformed
    const items = itemsOf(panel, frames)
    requestPatterns(panel, items)

    const wasIncomplete = await settlePatterns()
    if (!wasIncomplete) return { frames, untransformed, items }
  }
}
