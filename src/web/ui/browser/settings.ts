// The user's preferences, which are stored in the browser. Pages read them at each rendering, so a change needs no
// reload.
import { remember, remembered } from './remembered.ts'

/**
 * The switches: `letters` for keyboard shortcuts of single keys, `history` for remembering queries, `completion` and
 * `linter` for the query editor, `warnings` for those about query results, and `annotations` for showing all
 * annotations in the list of alerts.
 */
export type Setting = 'letters' | 'history' | 'completion' | 'linter' | 'warnings' | 'annotations'

const defaultState = (name: Setting): 'on' | 'off' => (name === 'annotations' ? 'off' : 'on')

export const isOn = (name: Setting): boolean => (remembered(name) ?? defaultState(name)) === 'on'

export function switchTo(name: Setting, isWantedOn: boolean): void {
  const state = isWantedOn ? 'on' : 'off'
  // A default value is not stored
  remember(name, state === defaultState(name) ? null : state)
}

export const pageSizes = [20, 50, 200, 1000] as const
const defaultPageSize = 200

/** How many alerts or rule groups a page lists before it asks to filter. */
export const shownMax = (): number => pageSizes.find((size) => String(size) === remembered('shown')) ?? defaultPageSize
export const showAtMost = (size: number): void => remember('shown', size === defaultPageSize ? null : String(size))
