// Follows the pages of a list for all kinds of object storage. A block whose objects are missing from a list looks lost
// or half uploaded. So a list that cannot be read to its end is an error, and never a shorter list.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import type { HttpResponse } from '../../../core/ports/http.ts'
import type { BucketObject } from './bucket.ts'

/** The query parameters that select a page; none for the first. */
export type PagePosition = Readonly<Record<string, string>>
/** `next` is null on the last page. */
export type Page<T> = Readonly<{ objects: readonly T[]; next: PagePosition | null }>
export type Listing<T> = Readonly<{
  /** The name of the bucket, for messages. */
  name: string
  /** The prefix that was requested. */
  prefix: string
  request: (position: PagePosition) => Promise<HttpResponse>
  /** Returns whole keys, and NaN for a missing size. Throws if the response is malformed. */
  decode: (response: HttpResponse) => Page<T>
}>

const firstPage: PagePosition = {}

/** Throws as `request` does, and UNAVAILABLE for a malformed page. */
export async function* listPages<T extends BucketObject>({
  name,
  prefix,
  request,
  decode,
}: Listing<T>): AsyncIterable<readonly T[]> {
  const requested = new Set<string>()
  let position: PagePosition | null = firstPage
  while (position !== null) {
    requested.add(JSON.stringify(position))
    const response = await request(position)
    let page: Page<T>
    try {
      page = decode(response)
      for (const object of page.objects) checkObject(object, prefix)
      if (requested.has(JSON.stringify(page.next))) throw new Error('the service repeats a page')
    } catch (thrown) {
      throw new PromhiveError('UNAVAILABLE', `cannot list ${name}: ${messageOf(thrown)}`, {}, thrown)
    }
    yield page.objects
    position = page.next
  }
}

function checkObject({ key, sizeBytes }: BucketObject, prefix: string): void {
  if (key === '') throw new Error('an object has no name')
  if (!key.startsWith(prefix)) throw new Error(`${key} does not have the requested prefix ${prefix}`)
  if (!Number.isSafeInteger(sizeBytes) || sizeBytes < 0) throw new Error(`${key} has no valid size`)
}

/** NaN for anything but digits. `Number` would take a missing size for 0. */
export function parseSize(text: string): number {
  return /^\s*\d+\s*$/.test(text) ? Number(text) : NaN
}

/** Removes the configured prefix of a bucket from the keys. */
export function withoutPrefix<T extends BucketObject>(prefix: string, objects: readonly T[]): T[] {
  return objects.map((object) => ({ ...object, key: object.key.slice(prefix.length) }))
}
