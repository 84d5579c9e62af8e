// The properties that all kinds of panels get.
import type { PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { Drawn } from '../csv.ts'
import type { Mark } from '../marks.ts'
import type { PanelAnswer } from './data.ts'
import type { Linking } from './data-links.tsx'
import type { Shown } from '../queries.ts'
import type { Scope } from '../variables/variables.ts'

export type PanelProps = Readonly<{
  panel: PanelData
  /** The results of the panel's queries. */
  answer: PanelAnswer
  /** The panel's time range. */
  shown: Shown
  /** The values of the dashboard's variables. */
  scope: Scope
  /** Sets the time range of the whole page. */
  zoom: (startMs: number, endMs: number) => void
  /** Events to draw in a graph, such as restarts and alerts. */
  marks: readonly Mark[]
  /** `from=…&to=…`, for links. */
  time: string
  /** Opens the data links of a value. */
  linking: Linking
  widthPx: number
  /** Is called during rendering by a panel that does not simply draw all series, so that its CSV has the same. */
  noteDrawn: (drawn: Drawn) => void
}>
