// The grid of a dashboard. The web application draws panels by these rules, and the server moves them by the same.
import { clamp } from '../../../src/core/base/extremes.ts'

export const gridColumns = 24
export const gridHeightMax = 200

/** Moves a panel just above or below those that begin on the same line, so that `compacted` sorts it accordingly. */
const halfLine = 0.5
const newPanelHeight = 8

/** A panel's position and size. `x` and `width` count columns, and `y` and `height` count the lines of the grid. */
export type Place = readonly [x: number, y: number, width: number, height: number]

/**
 * From top to bottom, moves each panel up until it touches another one, or down until it covers none. Lines then count
 * from 0.
 */
export function compacted<T extends Readonly<{ place: Place }>>(panels: readonly T[]): readonly T[] {
  const firstFreeLines = new Array<number>(gridColumns).fill(0)
  const inReadingOrder = panels.toSorted(({ place: [xA, yA] }, { place: [xB, yB] }) => yA - yB || xA - xB)
  return inReadingOrder.map((panel) => {
    const [wantedX, , wantedWidth, wantedHeight] = panel.place
    const width = clamp(Math.round(wantedWidth), 1, gridColumns)
    const x = clamp(Math.round(wantedX), 0, gridColumns - width)
    const height = clamp(Math.round(wantedHeight), 1, gridHeightMax)
    const y = firstFreeLines.slice(x, x + width).reduce((a, b) => Math.max(a, b))
    firstFreeLines.fill(y + height, x, x + width)
    return { ...panel, place: [x, y, width, height] as const }
  })
}

/**
 * Gives one panel a new place, and makes room for it. It changes places with another panel when it reaches that panel's
 * top.
 * @param wanted the new place. Its `y` refers to the layout that `compacted` returns.
 */
export function rearranged<T extends Readonly<{ place: Place }>>(
  panels: readonly T[],
  isMoved: (panel: T) => boolean,
  wanted: Place,
): readonly T[] {
  const [x, y, width, height] = wanted
  const withMovedPanel = compacted(panels).map((panel): T => {
    if (!isMoved(panel)) return panel
    const [, oldY] = panel.place
    const sortingY = y > oldY ? y + halfLine : y - halfLine
    return { ...panel, place: [x, sortingY, width, height] }
  })
  return compacted(withMovedPanel)
}

/** Adds a panel above the panels that have the same `y`, which refers to the layout that `compacted` returns. */
export function inserted<T extends Readonly<{ place: Place }>>(panels: readonly T[], added: T): readonly T[] {
  const [x, y, width, height] = added.place
  return compacted([...compacted(panels), { ...added, place: [x, y - halfLine, width, height] }])
}

/** The first line below all these places. */
export const bottomOf = (places: readonly Place[]): number =>
  places.reduce((bottom, [, y, , height]) => Math.max(bottom, y + height), 0)

/** The place for a new panel: beside the last one if there is room, else below all. */
export function freePlace(places: readonly Place[]): Place {
  const width = gridColumns / 2
  const lastTop = places.reduce((lowest, [, y]) => Math.max(lowest, y), 0)
  const isRightHalfTaken = places.some(([x, y, otherWidth, height]) => x + otherWidth > width && y + height > lastTop)
  if (places.length === 0 || isRightHalfTaken) return [0, bottomOf(places), width, newPanelHeight]
  return [width, lastTop, width, newPanelHeight]
}
