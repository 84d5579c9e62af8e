// The grid of a dashboard. The web application draws panels by these rules, and the server moves them by the same.

export const gridColumns = 24
export const gridHeightMax = 200

/** Position and size: column, line, width, height. */
export type Place = readonly [x: number, y: number, width: number, height: number]

/**
 * From top to bottom, moves each panel up until it touches another one, or down until it covers none. Lines then count
 * from 0.
 */
export function compacted<T extends Readonly<{ place: Place }>>(panels: readonly T[]): readonly T[] {
  /** The first free line of each column. */
  const free = new Array<number>(gridColumns).fill(0)
  return panels
    .toSorted((a, b) => a.place[1] - b.place[1] || a.place[0] - b.place[0])
    .map((one) => {
      const width = Math.max(1, Math.min(gridColumns, Math.round(one.place[2])))
      const x = Math.max(0, Math.min(gridColumns - width, Math.round(one.place[0])))
      const height = Math.max(1, Math.min(gridHeightMax, Math.round(one.place[3])))
      const y = free.slice(x, x + width).reduce((a, b) => Math.max(a, b))
      free.fill(y + height, x, x + width)
      return { ...one, place: [x, y, width, height] as const }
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
  // Half a line decides the order among panels with the same top
  return compacted(
    compacted(panels).map((one) =>
      isMoved(one) ? { ...one, place: [x, y + (y > one.place[1] ? 0.5 : -0.5), width, height] } : one,
    ),
  )
}

/** Adds a panel above the panels that have the same `y`, which refers to the layout that `compacted` returns. */
export function inserted<T extends Readonly<{ place: Place }>>(panels: readonly T[], added: T): readonly T[] {
  const [x, y, width, height] = added.place
  // Half a line sorts it before them
  return compacted([...compacted(panels), { ...added, place: [x, y - 0.5, width, height] }])
}

/** The first line below all these places. */
export const bottomOf = (places: readonly Place[]): number =>
  places.reduce((bottom, [, y, , height]) => Math.max(bottom, y + height), 0)

/** The place for a new panel: beside the last one if there is room, else below all. */
export function freePlace(places: readonly Place[]): Place {
  const width = gridColumns / 2
  const height = 8
  // The line at which the lowest panel begins. `isTaken` says that the right half is not free from there on.
  const top = places.reduce((lowest, [, y]) => Math.max(lowest, y), 0)
  const isTaken = places.length === 0 || places.some(([x, y, w, h]) => x + w > width && y + h > top)
  return isTaken ? [0, bottomOf(places), width, height] : [width, top, width, height]
}
