// What edits need from the format of a dashboard's file.
// A format changes the parsed JSON in place, and keeps all keys that it does not know.
import type { Place } from '../../../protocols/http/dashboard-grid.ts'
import { PromhiveError } from '../../base/errors.ts'
import { numberOf, recordOf, type Json } from '../json.ts'

export type Mutable = Record<string, unknown>

/** Methods that take a path throw BAD_REQUEST if there is no such panel. Those that return a path give that of the new or moved panel. */
export interface Format {
  setUid(uid: string): void
  panel(path: string): EditablePanel
  /** Adds a panel without queries at the end. */
  add(): string
  duplicate(path: string): string
  remove(path: string): void
  place(path: string, place: Place): string
  /** @param row counts from 1; 0 is above the first row. */
  move(path: string, row: number, place: Place): string
  /** Adds a variable of this name if there is none. Returns the object that has its `multi` and `includeAll`. */
  setVariable(name: string, query: string): Mutable
  removeVariable(name: string): void
}

export interface EditablePanel {
  /** The whole panel, as users edit its JSON. */
  readonly json: Mutable
  type: string
  /** `spec` has `expr` and `legendFormat`. */
  readonly queries: readonly Readonly<{ ref: string; spec: Mutable }>[]
  setTitle(title: string): void
  setUnit(unit: string): void
  /** Returns `fieldConfig.defaults`. A panel of an old kind is converted first, because it has none. */
  fieldDefaults(): Mutable
  /** Returns the options of its kind, after the same conversion. */
  options(): Mutable
  addQuery(ref: string): void
  removeQuery(index: number): void
}

export const newPanelSize = { width: 12, height: 8 } as const

export const cannotEdit = (why: string): PromhiveError => new PromhiveError('BAD_REQUEST', `cannot edit the dashboard: ${why}`)
export const noPanel = (path: string): PromhiveError => cannotEdit(`it has no panel at ${JSON.stringify(path)}`)

/** The value itself if it is an object; otherwise an empty object that belongs to nothing. */
export const mutable = (value: unknown): Mutable => recordOf(value) as Mutable

/** The object below these keys, which is created if it is missing. */
export function objectAt(owner: Mutable, ...keys: readonly string[]): Mutable {
  return keys.reduce((outer, key) => (outer[key] = mutable(outer[key])), owner)
}

/** The list below a key, which is created if it is missing. */
export function listAt(owner: Mutable, key: string): unknown[] {
  const list = owner[key]
  return Array.isArray(list) ? list : (owner[key] = [])
}

export function removeWhere(list: unknown[], isRemoved: (item: Mutable) => boolean): void {
  const at = list.findIndex((item) => isRemoved(mutable(item)))
  if (at >= 0) list.splice(at, 1)
}

export const nextId = (panels: readonly Json[]): number => 1 + panels.reduce((most, { id }) => Math.max(most, numberOf(id) ?? 0), 0)

/** The first line below all these places. */
export const bottomOf = (places: readonly Place[]): number => places.reduce((bottom, [, y, , height]) => Math.max(bottom, y + height), 0)

/** The place for a new panel: beside the last one if there is room, else below all. */
export function freePlace(places: readonly Place[]): Place {
  const { width, height } = newPanelSize
  const top = places.reduce((lowest, [, y]) => Math.max(lowest, y), 0)
  const isTaken = places.length === 0 || places.some(([x, y, w, h]) => x + w > width && y + h > top)
  return isTaken ? [0, bottomOf(places), width, height] : [width, top, width, height]
}
