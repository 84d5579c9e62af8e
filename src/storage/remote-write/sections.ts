// Finds the stored progress that belongs to each section of `remote_write`. Progress is stored under a key: the
// section's name, or else its URL and position. Operators edit all three, so the progress also records the section that
// it was made with.
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { sameValue } from '../../core/base/secret.ts'
import { count, object, text, withDefault } from '../../core/base/shape.ts'
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { redactUrl } from '../../core/model/net/url.ts'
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

/** Leaves out the name, and the queue, which a hive divides by its number of shards. Secrets print as `<secret>`. */
export function sectionOf(options: RemoteWriteOptions): Section {
  const url = redactUrl(options.url)
  return { url, settings: crc32c(utf8Bytes(JSON.stringify({ ...options, url, name: '', queue: null }))) }
}

export function wantedSections(all: readonly RemoteWriteOptions[]): WantedSection[] {
  return all.map((options, i) => {
    // Several unnamed entries may have the same URL, but each needs its own key.
    const section = sectionOf(options)
    const { url } = section
    const key =
      options.name ||
      (all.findIndex((other) => other.name === '' && redactUrl(other.url) === url) === i ? url : `${url} ${i}`)
    return { key, section, options }
  })
}

/**
 * The redacted URL of stored progress. Without a recorded section, it is taken from the key, which is a URL only if the
 * section had no name. Up to release 0.3, such a key could contain a password.
 */
export function urlOf(key: string, { section }: Progress): string {
  return section?.url ?? redactUrl(key.replace(/ \d+$/, ''))
}

/**
 * Returns, by the key of a section, the key of the progress from which it continues. New sections are missing.
 * @param stopped the options of the endpoints that a reload has just stopped, by key. Unlike checksums, they include
 * secrets.
 */
export function matchProgress(
  wanted: readonly WantedSection[],
  stored: ReadonlyMap<string, Progress>,
  stopped: ReadonlyMap<string, RemoteWriteOptions>,
): Map<string, string> {
  type Test = (one: WantedSection, key: string) => boolean
  const hasOptions: Test = ({ options }, key) =>
    stopped.has(key) && sameValue({ ...stopped.get(key), name: options.name }, options)
  const hasSection: Test = ({ section }, key) => sameValue(section, stored.get(key)!.section)
  const hasKey: Test = (one, key) => one.key === key || one.key === redactUrl(key)
  const hasUrl: Test = ({ section }, key) => section.url === urlOf(key, stored.get(key)!)
  const matches = new Map<string, string>()
  const free = new Set(stored.keys())
  // The best evidence comes first, because naming one of two sections with the same URL gives its key to the other
  for (const tests of [[hasOptions, hasKey], [hasOptions], [hasSection, hasKey], [hasSection], [hasKey], [hasUrl]])
    for (const one of wanted) {
      const found = matches.has(one.key) ? undefined : [...free].find((key) => tests.every((test) => test(one, key)))
      if (found === undefined) continue
      matches.set(one.key, found)
      free.delete(found)
    }
  // A section that keeps its name always continues, even if a copy of its old settings does so too
  for (const { key, options } of wanted)
    if (!matches.has(key) && options.name !== '' && stored.has(key)) matches.set(key, key)
  return matches
}
