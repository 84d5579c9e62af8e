// The Atom feed of the status page, with an entry for each text of a note and for each maintenance. Spec: RFC 4287.
import { printIsoSeconds } from '../../../core/base/time/text.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import { sha256Hex } from '../../../core/base/digests.ts'
import type { PublicStatus } from '../public-status.ts'
import { markup } from './markup.ts'
import { feedFile, pageFile } from './names.ts'
import { printPeriod, serviceNames } from './wording.ts'

type Entry = Readonly<{ id: string; kind: string; services: readonly string[]; text: string; updatedMs: number }>

const entriesMax = 50

/** A UUID of version 8, whose bits are free to choose. */
function uuidOf(name: string): string {
  return sha256Hex(name).replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, 'urn:uuid:$1-$2-8$3-8$4-$5')
}

function entriesOf({ notes, maintenance, timezone }: PublicStatus): Entry[] {
  const ofNotes = notes.flatMap(({ services, updates, endedMs }) =>
    updates.map(({ id, atMs, text }, index) => {
      const kind = atMs === endedMs ? 'Resolved' : index === 0 ? 'Notice' : 'Update'
      return { id, kind, services, text, updatedMs: atMs }
    }),
  )
  const ofMaintenance = maintenance.map(({ id, services, text, startMs, endMs, updatedMs }) => ({
    id,
    kind: 'Maintenance',
    services,
    text: `${printPeriod(startMs, endMs, timezone)}: ${text}`,
    updatedMs,
  }))
  return [...ofNotes, ...ofMaintenance].sort((a, b) => b.updatedMs - a.updatedMs).slice(0, entriesMax)
}

export function feedXml(status: PublicStatus): string {
  const { title, feedId, publishedMs } = status
  const entries = entriesOf(status)
  const updatedMs = entries[0]?.updatedMs ?? publishedMs - (publishedMs % dayMs)
  const entryXml = (entry: Entry) => markup`<entry>
      <id>${uuidOf(`${feedId}/${entry.id}`)}</id>
      <title type="text">${entry.kind}: ${serviceNames(status, entry.services) || title}</title>
      <updated>${printIsoSeconds(entry.updatedMs)}</updated>
      <link href="${pageFile}"/>
      <content type="text">${entry.text}</content>
    </entry>
  `
  return markup`<?xml version="1.0" encoding="utf-8"?>
    <feed xmlns="http://www.w3.org/2005/Atom">
    <id>${uuidOf(feedId)}</id>
    <title type="text">${title}</title>
    <author><name>${title}</name></author>
    <updated>${printIsoSeconds(updatedMs)}</updated>
    <link href="${pageFile}"/>
    <link rel="self" href="${feedFile}"/>
    ${entries.map(entryXml)}</feed>
  `.text
}
