// The properties that all groups of a panel's settings get.
import type { EditedPanel, PanelChange } from '../../../../../../protocols/http/dashboards/edits.ts'
import type { PanelData } from '../../../../../../protocols/http/dashboards/dashboards.ts'
import type { PanelResult } from '../../editor-slots.ts'
import type { Draft } from '../draft.ts'

export type SettingsProps = Readonly<{
  /** The unsaved dashboard, to which the server applies edits. */
  draft: Draft
  /** The panel as the dashboard's JSON has it. */
  source: EditedPanel
  /** The panel as it is drawn. */
  panel: PanelData
  /** Null until the panel has its data. */
  result: PanelResult | null
  /** Whether edits are pending, so that `source` and `panel` may be older than the user's input. */
  isBusy: boolean
  /** Changes the panel at once. */
  apply: (change: PanelChange) => void
  /** Changes the panel when the user pauses. */
  type: (change: PanelChange) => void
}>
