// Reads JSON bodies of requests with a limit for their size, and checks their members.
import { messageOf } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { decodeUtf8LikeGo } from '../../../core/base/text-file.ts'
import { parsingCosts } from '../../../core/base/memory/text-cost.ts'
import { compareText, type Labels } from '../../../core/model/labels.ts'
import { parseMoment, type Moment } from '../../../core/model/moment.ts'
import { readBody, type BodySource } from '../edge/read-body.ts'
import { MemoryRefusal } from '../edge/request-memory.ts'
import { missingValue, RequestProblem, wrongType } from './responses.ts'

/** A time that ends with its minutes, or with these and a Z. */
const withoutSeconds = /(T\d\d:\d\d)(Z?)$/

/**
 * Errors have the texts of go-swagger, from which the API of Prometheus' Alertmanager is generated.
 * @param bodyName the name of the body in the API's description.
 */
export async function readJson(request: BodySource, bodyName: string): Promise<unknown> {
  const contentType = request.raw.headers['content-type'] ?? 'application/octet-stream'
  const [withoutParameters] = contentType.split(';')
  const type = withoutParameters!.trim()
  if (type.toLowerCase() !== 'application/json') {
    throw new RequestProblem(415, `unsupported media type ${JSON.stringify(type)}, only [application/json] are allowed`)
  }

  const body = await readBody(request, limits.alertsBodyBytesMax)
  if (body === null) throw new RequestProblem(413, `the body has more than ${limits.alertsBodyBytesMax} bytes`)
  try {
    if (body.bytes.length === 0) throw missingValue(bodyName)
    // Reserves the memory that the parsed value will take, and may wait for it
    await request.memory.acquireParsed(body.bytes, parsingCosts.alerts)
    return JSON.parse(decodeUtf8LikeGo(body.bytes))
  } catch (thrown) {
    if (thrown instanceof RequestProblem || thrown instanceof MemoryRefusal) throw thrown
    throw new RequestProblem(400, `parsing ${bodyName} body from "" failed, because ${messageOf(thrown)}`)
  } finally {
    body.release()
  }
}

type Members = Readonly<Record<string, unknown>>

function wrongJson(bodyName: string, path: string, wanted: string): RequestProblem {
  return new RequestProblem(400, `parsing ${bodyName} body from "" failed, because ${path} is not ${wanted}`)
}

/**
 * Reads members of a JSON object like Go: names in any case, lone surrogates as U+FFFD.
 * `bodyName` and `path` are for error messages. The path is the object's position in the body, such as `0.` for the
 * first of a list, and is empty for the whole body.
 */
export class JsonObject {
  readonly #members: Members
  readonly #bodyName: string
  readonly #path: string

  constructor(value: unknown, bodyName: string, path = '') {
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      throw wrongJson(bodyName, path || bodyName, 'an object')
    this.#members = value as Members
    this.#bodyName = bodyName
    this.#path = path
  }

  #get(name: string): unknown {
    if (Object.hasOwn(this.#members, name)) return this.#members[name]
    const folded = name.toLowerCase()
    const matchingKey = Object.keys(this.#members).findLast(
      (key) => key.length === name.length && key.toLowerCase() === folded,
    )
    return matchingKey === undefined ? undefined : this.#members[matchingKey]
  }

  has(name: string): boolean {
    return (this.#get(name) ?? null) !== null
  }

  /** Throws unless all these members are present and not null. */
  need(...names: readonly string[]): void {
    for (const name of names) if (!this.has(name)) throw missingValue(this.#path + name)
  }

  /** '' if missing. */
  text(name: string): string {
    const value = this.#get(name) ?? ''
    if (typeof value !== 'string') throw wrongJson(this.#bodyName, this.#path + name, 'a string')
    return value.toWellFormed()
  }

  flag(name: string, { otherwise }: Readonly<{ otherwise: boolean }>): boolean {
    const value = this.#get(name) ?? otherwise
    if (typeof value !== 'boolean') throw wrongJson(this.#bodyName, this.#path + name, 'true or false')
    return value
  }

  list(name: string): readonly unknown[] {
    const value = this.#get(name) ?? []
    if (!Array.isArray(value)) throw wrongJson(this.#bodyName, this.#path + name, 'a list')
    return value
  }

  /** Null if missing. */
  time(name: string): Moment | null {
    const text = this.text(name)
    if (text === '') return null
    // Alertmanager also accepts a date alone, a space for the T, a time without seconds, and one without a time zone,
    // which is UTC
    const normalized = text.replace(' ', 'T').replace(withoutSeconds, '$1:00$2')
    const moment = parseMoment(normalized) ?? parseMoment(`${normalized}Z`) ?? parseMoment(`${normalized}T00:00:00Z`)
    if (moment === null) throw wrongType(this.#path + name, 'date-time', text)
    return moment
  }

  /** Reads a map from names to texts, sorted by name. A null is an empty text, as in Go. */
  pairs(name: string, { keepEmpty }: Readonly<{ keepEmpty: boolean }>): Labels {
    const value = this.#get(name) ?? {}
    if (typeof value !== 'object' || Array.isArray(value))
      throw wrongJson(this.#bodyName, this.#path + name, 'an object')

    const entries = Object.entries(value as Members).map(([key, text]) => [key, text ?? ''] as const)
    for (const [key, text] of entries) {
      if (typeof text !== 'string') throw wrongJson(this.#bodyName, `${this.#path}${name}.${key}`, 'a string')
    }
    const included = keepEmpty ? entries : entries.filter(([, text]) => text !== '')
    included.sort(([a], [b]) => compareText(a, b))
    // `Labels` is a flat list of names and values
    const texts = included.flat() as string[]
    return texts.map((text) => text.toWellFormed())
  }
}
