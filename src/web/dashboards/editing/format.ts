// The interface by which edits.ts changes a dashboard, implemented for Grafana's two file formats in classic-format.ts
// and resource-format.ts. A format changes the parsed JSON in place, and keeps all keys that it does not know.
//
// A path locates a panel in the JSON, such as `panels/3` or `elements/panel-3`. A `Place` is [x, y, width, height].
import type { RepeatChange, VariableType } from '../../../../protocols/http/dashboards/edits.ts'
import type { Place } from '../../../../protocols/http/dashboards/grid.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { numberOf, recordOf, type Json } from '../json.ts'

export type Mutable = Record<string, unknown>

/**
 * Methods that take a path throw BAD_REQUEST if there is no such panel. Methods that return a string return the path of
 * the new or moved panel.
 */
export interface Format {
  setUid(uid: string): void
  /** The object with the dashboard's `from` and `to`, for the caller to change. */
  time(): Mutable
  panel(path: string): EditablePanel
  /** Adds a panel without queries at the end. */
  add(): string
  duplicate(path: string): string
  remove(path: string): void
  /** Moves or resizes a panel within its row. */
  place(path: string, place: Place): string
  /** @param row counts from 1; 0 is above the first row. */
  move(path: string, row: number, place: Place): string
  /** Sets the variable for each of whose values the panel is repeated, and how the copies are arranged. */
  repeat(path: string, change: RepeatChange): void
  addRow(title: string): void
  /** Methods that take a row throw BAD_REQUEST if there is no such row, or if it has no title. */
  renameRow(row: number, title: string): void
  collapseRow(row: number, isCollapsed: boolean): void
  /** @param variable the row is repeated for each of its values; '' for no repetition. */
  repeatRow(row: number, variable: string): void
  moveRow(row: number, to: number): void
  removeRow(row: number, keepsPanels: boolean): void
  /** Adds a variable of this name if there is none. Returns the object that has its `multi` and `includeAll`. */
  setVariable(name: string, type: VariableType, query: string): Mutable
  /** `type` is the name in the classic format, and `spec` has the settings. Null if there is no such variable. */
  variable(name: string): Readonly<{ type: string; spec: Mutable }> | null
  removeVariable(name: string): void
}

export interface EditablePanel {
  /** The whole panel, as users edit its JSON. */
  readonly json: Mutable
  type: string
  /** The panel's type in the file if Grafana has replaced that type, such as `graph`; else ''. */
  readonly oldType: string
  /** `spec` has `expr` and `legendFormat`. */
  readonly queries: readonly Readonly<{ ref: string; spec: Mutable }>[]
  /** The object with the panel's `title` and `description`. */
  heading(): Mutable
  setUnit(unit: string): void
  /** Sets the text of a text panel. */
  setContent(content: string): void
  /** The object with `defaults` and `overrides`. A panel of an old type has neither, and is converted first. */
  fieldConfig(): Mutable
  /** The options of the panel's type. Converts a panel of an old type first. */
  options(): Mutable
  /** `spec` has `options` and `disabled`. Converts a panel of an old type first. */
  transformations(): readonly Readonly<{ id: string; spec: Mutable }>[]
  addTransformation(index: number, id: string, options: Json): void
  removeTransformation(index: number): void
  /** Appends an empty query. `ref` is Grafana's letter for the query. */
  addQuery(ref: string): void
  removeQuery(index: number): void
}

export const cannotEdit = (why: string): PromhiveError =>
  new PromhiveError('BAD_REQUEST', `cannot edit the dashboard: ${why}`)
export const noRow = (row: number): PromhiveError => cannotEdit(`it has no row ${row}`)
export const noPanel = (path: string): PromhiveError => cannotEdit(`it has no panel at ${JSON.stringify(path)}`)

/** The value itself if it is an object; otherwise a new empty object, which is not part of the JSON. */
export const mutable = (value: unknown): Mutable => recordOf(value) as Mutable

/** The object below these keys, which is created if it is missing. */
export function objectAt(owner: Mutable, ...keys: readonly string[]): Mutable {
  let object = owner
  for (const key of keys) {
    const inner = mutable(object[key])
    object[key] = inner
    object = inner
  }
  return object
}

/** The settings that apply to all series of a panel, unless an override changes them. */
export const defaultsOf = (panel: EditablePanel): Mutable => objectAt(panel.fieldConfig(), 'defaults')

/** The list below a key, which is created if it is missing. */
export function listAt(owner: Mutable, key: string): unknown[] {
  if (!Array.isArray(owner[key])) owner[key] = []
  return owner[key] as unknown[]
}

/** Removes only the first such item. */
export function removeWhere(list: unknown[], isRemoved: (item: Mutable) => boolean): void {
  const index = list.findIndex((item) => isRemoved(mutable(item)))
  if (index >= 0) list.splice(index, 1)
}

/** An id that is higher than those of all these panels. */
export const nextId = (panels: readonly Json[]): number =>
  1 + panels.reduce((highestId, { id }) => Math.max(highestId, numberOf(id) ?? 0), 0)
