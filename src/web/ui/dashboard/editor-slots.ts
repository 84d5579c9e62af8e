// The context through which the editor adds buttons to the rows of a dashboard, and receives the data of the selected
// panel. Outside of the editor, there is no such context, and the component and hook below do nothing.
import { createContext, type ComponentChildren } from 'preact'
import { useContext, useEffect } from 'preact/hooks'
import type { Item } from './fields.ts'
import type { Frame } from './frames.ts'

/** The part of a panel's data from which the editor lists series and columns. */
export type PanelResult = Readonly<{ items: readonly Item[]; untransformed?: readonly Frame[] }>

type Slots = Readonly<{
  /** @param row counts from 1. */
  rowToolsOf: (row: number) => ComponentChildren
  /** The panel whose settings are open; '' if there is none. */
  selectedPath: string
  /** Gives the editor the data of that panel; null while it has none. */
  report: (result: PanelResult | null) => void
}>

export const EditorSlots = createContext<Slots | null>(null)

export const RowToolsSlot = ({ row }: Readonly<{ row: number }>): ComponentChildren =>
  useContext(EditorSlots)?.rowToolsOf(row)

/** Reports a panel's data to the editor while it is the selected one. `path` is its place in the dashboard's JSON. */
export function useReportedAnswer(path: string, result: PanelResult | null): void {
  const slots = useContext(EditorSlots)
  const isSelected = slots !== null && slots.selectedPath === path
  useEffect(() => {
    if (isSelected) slots.report(result)
  }, [isSelected, result])
}
