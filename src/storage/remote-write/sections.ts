// Finds the stored progress that belongs to each section (list entry) of `remote_write`. Progress is stored under a
// key: the section's name, or else its URL and its index in the list. Operators may edit name, URL and order, so the
// progress also records the section that it was made with.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { sameValue } from '../../core/base/secret.ts'
import { count, object, text, withDefault } from '../../core/base/shape.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { parseHttpUrl } from '../../core/ports/http-url.ts'
import type { EndpointPositions } from './positions.ts'

/**
 * `url` is redacted. `settings` is a checksum, which tells sections with the same URL apart, such as those of two
 * tenants.
 */
export type Section = Readonly<{ url: string; settings: number }>
/** Releases up to 0.4 neither record nor read the section. */
export type Progress = EndpointPositions & Readonly<{ section?: Section | undefined }>
export type WantedSection = Readonly<{ key: string; section: Section; options: RemoteWriteOptions }>

export const sectionShape = withDefault<Section | undefined>(object({ url: text, settings: count }), undefined)

/** The checksum leaves out the name, and the queue settings, which a hive divides by its number of shards. */
export function sectionOf(options: RemoteWriteOptions): Section {
  const url = redactUrl(options.url)
  const settingsText = JSON.stringify({ ...options, url, name: '', queue: null })
  return { url, settings: crc32c(utf8Bytes(settingsText)) }
}

const isUnnamed = (options: RemoteWriteOptions): boolean => options.name === ''

export function wantedSections(configured: readonly RemoteWriteOptions[]): WantedSection[] {
  return configured.map((options, index) => {
    const section = sectionOf(options)
    if (options.name) return { key: options.name, section, options }

    // Several unnamed entries may have the same URL, but each needs its own key.
    const { url } = section
    const firstWithUrl = configured.findIndex((other) => isUnnamed(other) && redactUrl(other.url) === url)
    return { key: index === firstWithUrl ? url : `${url} ${index}`, section, options }
  })
}

/**
 * The redacted URL of stored progress. Without a recorded section, it is taken from the key, which is a URL only if the
 * section had no name. Up to release 0.3, such a key could contain a password.
 */
export function urlOf(key: string, { section }: Progress): string {
  const indexSuffix = / \d+$/
  return section?.url ?? redactUrl(key.replace(indexSuffix, ''))
}

/**
 * Whether a URL differs from that of an unnamed section only in its scheme, port or path. Another host, user or query
 * may mean another receiver, which must not get earlier samples. Other settings may change, as they may with one URL.
 */
function correctsUrl({ section }: WantedSection, storedKey: string, progress: Progress): boolean {
  const storedUrl = urlOf(storedKey, progress)
  const wasUnnamed = storedKey.startsWith(storedUrl)
  if (!wasUnnamed) return false

  const before = parseHttpUrl(storedUrl)
  const after = parseHttpUrl(section.url)
  if (before === null || after === null) return false
  return before.hostname === after.hostname && before.username === after.username && before.search === after.search
}

/**
 * Returns a map from the key of each wanted section to the key of the stored progress from which it continues. New
 * sections are not in the map.
 * @param stopped the options of the endpoints that a reload has just stopped, by key. Unlike checksums, they include
 * all secrets.
 */
export function matchProgress(
  wanted: readonly WantedSection[],
  stored: ReadonlyMap<string, Progress>,
  stopped: ReadonlyMap<string, RemoteWriteOptions>,
): Map<string, string> {
  type Criterion = (entry: WantedSection, storedKey: string) => boolean
  const sameOptions: Criterion = ({ options }, storedKey) =>
    stopped.has(storedKey) && sameValue({ ...stopped.get(storedKey), name: options.name }, options)
  const sameSection: Criterion = ({ section }, storedKey) => sameValue(section, stored.get(storedKey)!.section)
  const sameKey: Criterion = ({ key }, storedKey) => key === storedKey || key === redactUrl(storedKey)
  const sameUrl: Criterion = ({ section }, storedKey) => section.url === urlOf(storedKey, stored.get(storedKey)!)

  // Each round matches the sections that meet all its criteria. The best evidence comes first. An equal key alone is
  // weak: if one of two sections with the same URL gets a name, the other section takes over its former key.
  const rounds = [[sameOptions, sameKey], [sameOptions], [sameSection, sameKey], [sameSection], [sameKey], [sameUrl]]
  const matches = new Map<string, string>()
  const unmatchedKeys = new Set(stored.keys())
  for (const criteria of rounds) {
    for (const entry of wanted) {
      if (matches.has(entry.key)) continue
      const storedKey = [...unmatchedKeys].find((key) => criteria.every((isMet) => isMet(entry, key)))
      if (storedKey === undefined) continue
      matches.set(entry.key, storedKey)
      unmatchedKeys.delete(storedKey)
    }
  }

  // A section that keeps its name always continues, even if a copy of its old settings has got the same progress
  for (const { key, options } of wanted)
    if (!matches.has(key) && !isUnnamed(options) && stored.has(key)) matches.set(key, key)

  // A corrected URL is certain only if no other section has come or gone
  const continuedKeys = new Set(matches.values())
  const added = wanted.filter(({ key }) => !matches.has(key))
  const removed = [...stored].filter(([key]) => !continuedKeys.has(key))
  if (added.length === 1 && removed.length === 1) {
    const [storedKey, progress] = removed[0]!
    if (correctsUrl(added[0]!, storedKey, progress)) matches.set(added[0]!.key, storedKey)
  }
  return matches
}
