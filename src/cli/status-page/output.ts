// What `promhive status-page` prints.
import {
  serviceStateTexts,
  type Publication,
  type StatusNote,
  type StatusPageSetup,
} from '../../../protocols/http/availability/status-page.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { printUtcMinutes } from '../../core/base/time/text.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { alignColumns } from '../tool/tsdb/table.ts'

const offAdvice = 'The page is not public. To publish it: promhive status-page publish --listen=:8080'
const endedNotesShown = 5

function placeOf({ kind, address }: Publication): string {
  if (kind === 'listen') return `http://${address.replace(/^:/, 'localhost:')}/`
  return kind === 'directory' ? address : `the bucket of ${address}`
}

const failuresOf = ({ publications }: StatusPageSetup): string[] =>
  publications.flatMap(({ node, problem }) =>
    problem === null ? [] : oneLine(node === '' ? problem : `${node}: ${problem}`),
  )

function printPlaces({ publications }: StatusPageSetup, io: ToolIo): void {
  const working = new Set(publications.filter(({ problem }) => problem === null).map(placeOf))
  if (publications.length === 0) io.print(offAdvice)
  else if (working.size > 0) io.print(oneLine(`It is public at ${[...working].join(' and ')}`))
}

/** Throws if the change has not reached all destinations, so that nobody believes that customers can read it. */
export function printChange(text: string, setup: StatusPageSetup, io: ToolIo): void {
  io.print(oneLine(text))
  printPlaces(setup, io)
  if (setup.services.length === 0 && setup.publications.length > 0)
    io.print("It has no services. To add one: promhive status-page add TARGET --as='Public name'")

  const failures = failuresOf(setup)
  if (failures.length > 0)
    throw new PromhiveError(
      'UNAVAILABLE',
      `the change is saved, and the server keeps trying, but ${failures.join('\n')}`,
    )
}

export function printNote(action: 'post' | 'update' | 'end' | 'remove', setup: StatusPageSetup, io: ToolIo): void {
  const texts = {
    post: 'Posted the note. Add to it with --update, and end it with --end.',
    update: 'Updated the note.',
    end: 'Ended the note.',
    remove: 'Removed the note.',
  }
  printChange(texts[action], setup, io)
}

function noteRow({ id, endedMs, updates }: StatusNote): string[] {
  const { atMs, text } = endedMs === null ? updates.at(-1)! : updates[0]!
  return [id, endedMs === null ? 'open' : 'ended', printUtcMinutes(atMs), text]
}

export function printSetup(setup: StatusPageSetup, io: ToolIo): void {
  const { settings, services, notes, warnings } = setup
  const printTable = (heading: readonly string[], rows: readonly (readonly string[])[]): void => {
    if (rows.length === 0) return
    io.print('')
    for (const line of alignColumns([heading, ...rows].map((row) => row.map(oneLine)))) io.print(line.trimEnd())
  }

  io.print(oneLine(`The status page has the title "${settings.title}", and the time zone ${settings.timezone}.`))
  printPlaces(setup, io)
  for (const failure of failuresOf(setup)) io.print(`FAILED: ${failure}`)
  for (const warning of warnings) io.print(oneLine(`WARNING: ${warning}`))

  const serviceRows = services.map(({ id, name, state, checks }) => {
    const checkNames = checks.map(({ instance, isGone }) => (isGone ? `${instance} (gone)` : instance))
    return [name, serviceStateTexts[state].toLowerCase(), `${id}.svg`, checkNames.join(', ')]
  })
  printTable(['SERVICE', 'STATE', 'BADGE', 'CHECKS'], serviceRows)

  const open = notes.filter(({ endedMs }) => endedMs === null)
  const ended = notes.filter(({ endedMs }) => endedMs !== null).slice(0, endedNotesShown)
  printTable(['NOTE', 'STATE', 'TIME', 'TEXT'], [...open, ...ended].map(noteRow))
}
