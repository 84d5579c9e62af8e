// Parses parameters of URLs and form bodies like Go's net/url.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { pushTo } from '../../../core/base/multi-map.ts'
import { parsingCosts } from '../../../core/base/memory/text-cost.ts'
import { quote } from '../../../core/model/labels.ts'
import { readBody, type BodySource } from './read-body.ts'

/** The maximum number of parameters in a query or in a URL-encoded body. */
const pairsMax = 10_000
/** The maximum size of a form body (Go's limit). */
const formBytesMax = 10 << 20
const percentSign = 0x25

/** Values by name: those of the body precede those of the URL. */
export class Form {
  readonly #values = new Map<string, string[]>()
  /** The problem with the first invalid pair; null if all pairs are valid. Invalid pairs are omitted. */
  problem: string | null = null

  /** @param query without the `?`. */
  add(query: string): void {
    if (query === '') return
    let pairCount = 0
    // Unlike `split`, this makes no strings for the pairs beyond the limit
    for (const [pair] of query.matchAll(/[^&]+/g)) {
      pairCount++
      if (pairCount > pairsMax) {
        this.problem ??= `more than ${pairsMax} parameters`
        return
      }
      if (pair.includes(';')) {
        this.problem ??= 'invalid semicolon separator in query'
        continue
      }

      const equalsIndex = pair.indexOf('=')
      const name = unescape(equalsIndex < 0 ? pair : pair.slice(0, equalsIndex))
      const value = unescape(equalsIndex < 0 ? '' : pair.slice(equalsIndex + 1))
      if (name.problem !== null || value.problem !== null) {
        this.problem ??= name.problem ?? value.problem
        continue
      }
      this.append(name.text, value.text)
    }
  }
  append(name: string, value: string): void {
    pushTo(this.#values, name, value)
  }
  get isEmpty(): boolean {
    return this.#values.size === 0
  }
  /** The first value, '' if there is none. */
  first(name: string): string {
    return this.#values.get(name)?.[0] ?? ''
  }
  all(name: string): readonly string[] {
    return this.#values.get(name) ?? []
  }
  entries(): Record<string, readonly string[]> {
    return Object.fromEntries(this.#values)
  }
  /** Throws BAD_REQUEST if a pair was invalid. Handlers that tolerate invalid pairs do not call this. */
  demand(): this {
    if (this.problem !== null) throw badRequest(`error parsing form values: ${this.problem}`)
    return this
  }
}

/** Decodes percent signs and plus signs. Invalid UTF-8 becomes U+FFFD. */
function unescape(text: string): { text: string; problem: string | null } {
  if (!text.includes('%') && !text.includes('+')) return { text, problem: null }
  const spaced = text.replaceAll('+', ' ')
  const badEscape = /%(?![0-9a-fA-F]{2})/.exec(spaced)
  if (badEscape !== null) {
    const escape = text.slice(badEscape.index, badEscape.index + '%XX'.length)
    return { text: '', problem: `invalid URL escape ${quote(escape)}` }
  }

  try {
    return { text: decodeURIComponent(spaced), problem: null }
  } catch {
    // `decodeURIComponent` rejects invalid UTF-8, so the escapes are decoded into bytes here, in place
    const bytes = Buffer.from(spaced)
    let length = 0
    for (let i = 0; i < bytes.length; i++) {
      if (bytes[i] === percentSign) {
        bytes[length++] = Number.parseInt(bytes.toString('latin1', i + 1, i + 3), 16)
        i += 2
      } else bytes[length++] = bytes[i]!
    }
    return { text: new TextDecoder().decode(bytes.subarray(0, length)), problem: null }
  }
}

/** Reads the parameters of the URL and of a form body. Other bodies are left to the handlers. */
export async function readForm(request: BodySource & Readonly<{ form: Form; query: string }>): Promise<void> {
  const { raw, memory, form, query } = request
  const contentType = raw.headers['content-type'] ?? ''
  const mediaType = contentType.split(';')[0]!.trim().toLowerCase()
  const isUrlEncoded = mediaType === 'application/x-www-form-urlencoded'
  const isMultipart = mediaType === 'multipart/form-data'
  if (!isUrlEncoded && !isMultipart) return form.add(query)

  const body = await readBody(request, formBytesMax)
  if (body === null)
    throw new PromhiveError('TOO_LARGE', 'error parsing form values: http: POST too large', { bytesMax: formBytesMax })
  try {
    // Reserves the memory that parsing will take, and may wait for it
    await memory.acquireParsed(body.bytes, isMultipart ? parsingCosts.multipartForm : parsingCosts.form)
    if (isUrlEncoded) form.add(new TextDecoder().decode(body.bytes))
    // as in Go: parameters of the URL precede those of multipart bodies, but follow those of URL-encoded ones
    form.add(query)
    if (isMultipart) await addParts(form, contentType, body.bytes)
  } finally {
    body.release()
  }
}

/** Adds the fields of a multipart form, which `curl -F` sends. Files are ignored. */
async function addParts(form: Form, contentType: string, bytes: Uint8Array): Promise<void> {
  try {
    const parts = await new Response(Buffer.from(bytes), { headers: { 'content-type': contentType } }).formData()
    for (const [name, value] of parts) if (typeof value === 'string') form.append(name, value)
  } catch (thrown) {
    throw badRequest(`error parsing form values: multipart: ${messageOf(thrown)}`)
  }
}

export function badRequest(message: string): PromhiveError {
  return new PromhiveError('BAD_REQUEST', message)
}
