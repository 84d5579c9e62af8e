// Matches subjects to the subscriptions of the embedded bus, and caches the results. As in NATS, patterns are
// dot-separated words, in which `*` stands for one word and a final `>` for one or more.
import { assert } from '../../src/core/base/assert.ts'
import { pushTo } from '../../src/core/base/multi-map.ts'

export type Listener<H> = {
  readonly words: readonly string[]
  /** The name of its queue group, whose members share the messages; null if it gets all messages. */
  readonly queue: string | null
  readonly handler: H
  /** False once it has been removed. */
  isActive: boolean
}

/** The listeners that get a message: all of `plain`, and one of each queue group. */
export type Audience<H> = { readonly plain: readonly Listener<H>[]; readonly queues: readonly QueueGroup<H>[] }
/** `turn` counts the deliveries, and so selects the member that gets the next message. */
export type QueueGroup<H> = { readonly members: readonly Listener<H>[]; turn: number }

/** The maximum number of cached subjects. The cache is also cleared whenever listeners change. */
const cachedSubjectsMax = 4096

export class Subjects<H> {
  readonly #listeners = new Set<Listener<H>>()
  readonly #audienceCache = new Map<string, Audience<H>>()
  /** Varies where a queue group's round robin starts, so that clearing the cache does not favour the first member. */
  #nextStartTurn = 0

  add(pattern: string, handler: H, queue: string | null): Listener<H> {
    const words = pattern.split('.')
    const hasEmptyWord = words.includes('')
    const hasEarlyTailWildcard = words.slice(0, -1).includes('>')
    assert(!hasEmptyWord && !hasEarlyTailWildcard, `bad subject "${pattern}"`)

    const listener: Listener<H> = { words, queue, handler, isActive: true }
    this.#listeners.add(listener)
    this.#audienceCache.clear()
    return listener
  }

  remove(listener: Listener<H>): void {
    if (!listener.isActive) return
    listener.isActive = false
    this.#listeners.delete(listener)
    this.#audienceCache.clear()
  }

  audience(subject: string): Audience<H> {
    const cached = this.#audienceCache.get(subject)
    if (cached !== undefined) return cached

    const words = checkSubject(subject)
    const plain: Listener<H>[] = []
    const groups = new Map<string, Listener<H>[]>()
    for (const listener of this.#listeners) {
      if (!matches(listener.words, words)) continue
      if (listener.queue === null) plain.push(listener)
      else pushTo(groups, listener.queue, listener)
    }
    const queues = Array.from(groups.values(), (members) => ({ members, turn: this.#nextStartTurn++ }))
    const audience = { plain, queues }

    if (this.#audienceCache.size >= cachedSubjectsMax) this.#audienceCache.clear()
    this.#audienceCache.set(subject, audience)
    return audience
  }
}

/** Splits a subject into its words, and asserts that a message can be sent to it: no word is empty or a wildcard. */
export function checkSubject(subject: string): string[] {
  const words = subject.split('.')
  assert(
    words.every((word) => word !== '' && word !== '*' && word !== '>'),
    `cannot send to subject "${subject}"`,
  )
  return words
}

/** @param words of a subject without wildcards. */
export function matches(pattern: readonly string[], words: readonly string[]): boolean {
  for (let i = 0; i < pattern.length; i++) {
    if (pattern[i] === '>') return words.length > i
    if (i >= words.length) return false
    if (pattern[i] !== '*' && pattern[i] !== words[i]) return false
  }
  return pattern.length === words.length
}
