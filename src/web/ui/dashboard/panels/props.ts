// The properties that all kinds of panels get.
import type { PanelData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { Mark } from '../marks.ts'
import type { PanelAnswer } from './data.ts'
import type { Linking } from './data-links.tsx'
import type { Shown } from '../queries.ts'
import type { Scope } from '../variables/variables.ts'

export type PanelProps = Readonly<{
  panel: PanelData
  answer: PanelAnswer
  shown: Shown
  scope: Scope
  zoom: (startMs: number, endMs: number) => void
  marks: readonly Mark[]
  /** `from=…&to=…`, for links. */
  time: string
  linking: Linking
  widthPx: number
}>
