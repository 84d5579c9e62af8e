// The names of the published files.
import { isServiceId } from '../records.ts'

export const pageFile = 'index.html'
export const jsonFile = 'status.json'
export const feedFile = 'feed.atom'
export const badgeFile = (serviceId: string): string => `${serviceId}.svg`

/** Whether a status page can have a file of this name. No other file is ever written or removed. */
export function isPageFileName(name: string): boolean {
  return [pageFile, jsonFile, feedFile].includes(name) || (name.endsWith('.svg') && isServiceId(name.slice(0, -4)))
}
