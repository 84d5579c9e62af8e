// `promhive amtool silence query`, `add`, `update`, `expire` and `import`. `words` are the matchers that were typed.
import type { ScheduleWarnings } from '../../../protocols/http/schedules.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import { parseDuration } from '../../core/model/duration.ts'
import type { Matcher as LabelMatcher } from '../../core/model/matcher.ts'
import { momentOf, parseMoment, printMoment } from '../../core/model/moment.ts'
import { readTime } from './alerts.ts'
import { Refusal } from './client.ts'
import type { Client, Matcher, Silence, SilenceToPost } from './client.ts'
import { annotationsMember, type MaintenanceFlags } from './maintenance-flags.ts'
import { filterParameters, parseMatchers, parsePairs } from './matchers.ts'
import type { Session } from './session.ts'

const importWorkersMax = 100

const refuse = (message: string): never => {
  throw new PromhiveError('BAD_REQUEST', message)
}
const msOf = (time: string): number => parseMoment(time)!.ms
const printRfc3339 = (ms: number): string => printMoment(momentOf(ms))

/** The filters `createdBy` and `id` are off if they are '', and `withinMs` if it is 0. `quiet` prints only ids. */
export type SilenceQuery = Readonly<{
  expired: boolean
  quiet: boolean
  createdBy: string
  id: string
  withinMs: number
}>

export async function querySilences(words: readonly string[], query: SilenceQuery, session: Session): Promise<void> {
  const filters = filterParameters(words, session.mode)
  const silences = await session.client().get<Silence[]>('/api/v2/silences', filters)
  const nowMs = session.nowMs()
  const shown = silences.filter(({ id, endsAt, createdBy }) => {
    // The time until the end, or with --expired since the end. It is negative for silences of the other kind.
    const distanceMs = query.expired ? nowMs - msOf(endsAt) : msOf(endsAt) - nowMs
    if (distanceMs < 0) return false
    if (query.withinMs > 0 && distanceMs > query.withinMs) return false
    if (query.createdBy !== '' && createdBy !== query.createdBy) return false
    return query.id === '' || id === query.id
  })
  printSilences(shown, query.quiet, session)
}

function printSilences(silences: readonly Silence[], quiet: boolean, session: Session): void {
  session.io.write(quiet ? silences.map(({ id }) => `${id}\n`).join('') : session.printer.silences(silences))
}

export const toApiMatcher = ({ name, value, kind }: LabelMatcher): Required<Matcher> => ({
  name,
  value,
  isRegex: kind.includes('~'),
  isEqual: !kind.startsWith('!'),
})

function endOf(start: string, duration: string): string {
  const { ms, problem } = parseDuration(duration)
  if (problem !== null) refuse(problem)
  if (ms === 0) refuse('silence duration must be greater than 0')
  return printRfc3339(msOf(start) + ms)
}

export type SilenceToAdd = MaintenanceFlags &
  Readonly<{
    author: string
    requireComment: boolean
    duration: string
    start: string
    end: string
    comment: string
    annotation: readonly string[]
  }>

export async function addSilence(words: readonly string[], flags: SilenceToAdd, session: Session): Promise<void> {
  const matchers = parseMatchers(words, session.mode)
  if (matchers.length === 0) refuse('no matchers specified')
  const startsAt = flags.start === '' ? printRfc3339(session.nowMs()) : readTime(flags.start)
  const endsAt = flags.end === '' ? endOf(startsAt, flags.duration) : readTime(flags.end)
  if (msOf(startsAt) > msOf(endsAt)) refuse('silence cannot start after it ends')
  if (flags.requireComment && flags.comment === '') refuse('comment required by config')

  const silence: SilenceToPost = {
    matchers: matchers.map(toApiMatcher),
    startsAt,
    endsAt,
    createdBy: flags.author,
    comment: flags.comment,
    ...annotationsToAdd(flags, session),
  }
  const id = await post(session.client(), silence)
  session.io.write(`${id}\n`)
}

export function annotationsToAdd(flags: SilenceToAdd, { mode }: Session): ReturnType<typeof annotationsMember> {
  const given = flags.annotation.length > 0 ? parsePairs(flags.annotation, mode, 'annotations') : undefined
  return annotationsMember(given, flags)
}

/** Returns the id of the silence. */
async function post(client: Client, silence: SilenceToPost): Promise<string> {
  return (await client.post<{ silenceID: string }>('/api/v2/silences', silence)).silenceID
}

/** A text flag that is not given is '', and leaves that part of the silence unchanged. */
export type SilenceChange = MaintenanceFlags &
  Readonly<{ quiet: boolean; duration: string; start: string; end: string; comment: string }>

export async function updateSilences(ids: readonly string[], flags: SilenceChange, session: Session): Promise<void> {
  if (ids.length === 0) refuse('no silence IDs specified')
  const client = session.client()
  const changed: Silence[] = []
  for (const id of ids) {
    const stored = await client.get<Silence>(`/api/v2/silence/${encodeURIComponent(id)}`)
    const startsAt = flags.start === '' ? stored.startsAt : readTime(flags.start)
    let endsAt = stored.endsAt
    if (flags.end !== '') endsAt = readTime(flags.end)
    else if (flags.duration !== '') endsAt = endOf(startsAt, flags.duration)
    if (msOf(startsAt) > msOf(endsAt)) refuse('silence cannot start after it ends')

    const silence = {
      ...stored,
      startsAt,
      endsAt,
      ...(flags.comment !== '' && { comment: flags.comment }),
      ...annotationsMember(stored.annotations, flags),
    }
    changed.push({ ...silence, id: await post(client, toPost(silence)) })
  }
  printSilences(changed, flags.quiet, session)
}

/** Removes the members that only the server sets. */
function toPost({ id, matchers, startsAt, endsAt, createdBy, comment, annotations }: Silence): SilenceToPost {
  return { id, matchers, startsAt, endsAt, createdBy, comment, ...(annotations !== undefined && { annotations }) }
}

export async function expireSilences(ids: readonly string[], session: Session): Promise<void> {
  if (ids.length === 0) refuse('no silence IDs specified')
  const client = session.client()
  for (const id of ids) printWarnings(await client.delete(`/api/v2/silence/${encodeURIComponent(id)}`), session)
}

/** Only the responses about schedules have warnings. */
export function printWarnings(response: ScheduleWarnings | null, { io }: Session, subject = ''): void {
  for (const warning of response?.warnings ?? []) io.printError(`Warning: ${subject}${warning}`)
}

/**
 * Adds silences that `silence query -o json` has printed. Invalid entries do not prevent the others from being added.
 * @param file '' for standard input.
 */
export async function importSilences(
  file: string,
  flags: Readonly<{ force: boolean; worker: number }>,
  session: Session,
): Promise<void> {
  if (Number.isNaN(flags.worker)) refuse('--worker must be a number')
  const { io } = session
  const silences = readSilences(file === '' ? await io.readStdin() : io.readFile(file))
  const client = session.client()

  let nextIndex = 0
  let failed = 0
  // Several of these loops run at once. Each takes the next silence from the shared list
  const work = async (): Promise<void> => {
    while (nextIndex < silences.length) {
      const silence = silences[nextIndex]!
      nextIndex++
      try {
        const id = await importOne(client, silence, flags.force)
        io.write(`${id}\n`)
      } catch (thrown) {
        failed++
        io.printError(`Error adding silence id='${silence.id ?? ''}': ${messageOf(thrown)}`)
      }
    }
  }
  const workerCount = Math.max(1, Math.min(flags.worker, importWorkersMax))
  await Promise.all(Array.from({ length: workerCount }, work))
  if (failed > 0) refuse(`couldn't import ${failed} out of ${silences.length} silences`)
}

function readSilences(bytes: Uint8Array): Silence[] {
  try {
    // The encoding must be valid, because a silence with wrong characters would match nothing
    const parsed: unknown = JSON.parse(decodeText(bytes))
    if (Array.isArray(parsed)) return parsed as Silence[]
    throw new Error('it is not a list')
  } catch (thrown) {
    return refuse(`couldn't unmarshal input data, is it JSON?: ${messageOf(thrown)}`)
  }
}

async function importOne(client: Client, silence: Silence, force: boolean): Promise<string> {
  const { id, ...withoutId } = toPost(silence)
  if (force || id === undefined || id === '') return post(client, withoutId)
  try {
    return await post(client, { id, ...withoutId })
  } catch (thrown) {
    // If the server does not know the id, a new silence is created
    if (thrown instanceof Refusal && thrown.status === 404) return post(client, withoutId)
    throw thrown
  }
}
