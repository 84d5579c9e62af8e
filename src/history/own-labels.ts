// The external labels with which a data directory was last used, and their changes (renames.ts).
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { integer, list, object, text, withDefault } from '../base/shape.ts'
import { labelsEqual, printLabels, type Labels } from '../model/labels.ts'
import type { Clock } from '../ports/clock.ts'
import type { Disk } from '../ports/disk.ts'
import { readState, writeState, type StateFormat } from '../ports/state-file.ts'
import type { Bucket } from './buckets/bucket.ts'
import { olderLabels } from './older-labels.ts'
import { touches } from './ranges.ts'
import { renameShape, type Rename } from './renames.ts'
import type { SourceExtent } from './sources.ts'

type Stored = Readonly<{
  labels: Labels
  renames: readonly Rename[]
  /** When this file was first written. */
  createdMs: number
  /** The bucket and the present labels of the history whose first block this data directory has uploaded; '' if there is none. */
  owned: string
}>
export type OwnLabelsDependencies = Readonly<{
  bucket: Pick<Bucket, 'name'>
  disk: Disk
  clock: Pick<Clock, 'nowMs'>
  logger: Logger
  directory: string
}>

const format: StateFormat<Stored> = {
  shape: object({ labels: list(text), renames: list(renameShape), createdMs: withDefault(integer, 0), owned: withDefault(text, '') }),
}

export class OwnLabels {
  readonly #deps: OwnLabelsDependencies
  readonly #path: string
  #stored: Stored | null

  constructor(deps: OwnLabelsDependencies) {
    this.#deps = deps
    this.#path = `${deps.directory}/labels.json`
    const found = readState(deps.disk, this.#path, format)
    if (typeof found === 'string') deps.logger.warn({ path: this.#path, err: found }, 'the file is damaged: it is made again')
    this.#stored = typeof found === 'string' ? null : found
  }

  get renames(): readonly Rename[] {
    return this.#stored?.renames ?? []
  }

  /** Returns the labels whose blocks get the new ones. @param servers those in the bucket's last list. */
  set(labels: Labels, at: 'start' | 'reload', servers: readonly SourceExtent[]): Labels {
    const { disk, clock, logger, directory } = this.#deps
    const previous = this.#stored?.labels ?? olderLabels(disk, directory, servers) ?? labels
    const rename = labelsEqual(previous, labels) ? null : this.#rename(previous, labels, at, servers)
    if (rename === null && this.#stored !== null) return labels
    if (rename?.kind === 'occupied')
      logger.warn(
        { labels: printLabels(labels) },
        'the bucket already has blocks with the new external labels: no other server may use them',
      )
    const { createdMs = Math.floor(clock.nowMs()), owned = '' } = this.#stored ?? {}
    this.#store({
      labels,
      renames: rename === null ? [] : [...this.renames, rename],
      createdMs,
      // A start with new labels may be that of a copy, which has the file of its original
      owned: at === 'start' ? '' : rename?.kind === 'same' ? this.#target(labels) : owned,
    })
    return rename === null || rename.kind === 'occupied' ? labels : rename.from
  }

  /** Later uploads prove nothing, because a server with another one's labels makes them too. */
  noteFirstUpload(): void {
    this.#store({ ...this.#stored!, owned: this.#target(this.#stored!.labels) })
  }

  /** The servers whose blocks may repeat this one's samples, although no rename gives them to it. */
  possibleDuplicates(servers: readonly SourceExtent[]): Labels[] {
    const { labels, renames, createdMs, owned } = this.#stored!
    const own = servers.filter((server) => labelsEqual(server.labels, labels))
    const isLeftBehind = (server: SourceExtent): boolean =>
      renames.some(({ kind, from, untilMs }) => kind === 'occupied' && labelsEqual(from, server.labels) && server.endMs < untilMs)
    // A backup does not name its server. That may be any which has samples of the same time, and none since this directory was created.
    const mayBeRestored = (server: SourceExtent): boolean =>
      owned === this.#target(labels) && server.endMs < createdMs && touches(own, server)
    return servers
      .filter((server) => !own.includes(server) && (isLeftBehind(server) || mayBeRestored(server)))
      .map((server) => server.labels)
  }

  #target(labels: Labels): string {
    return `${this.#deps.bucket.name} ${printLabels(labels)}`
  }

  #store(stored: Stored): void {
    const { disk, logger } = this.#deps
    this.#stored = stored
    try {
      writeState(disk, this.#path, format, this.#stored)
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, 'cannot record the external labels: the next start tries again')
    }
  }

  #rename(previous: Labels, to: Labels, at: 'start' | 'reload', servers: readonly SourceExtent[]): Rename {
    const extentOf = (labels: Labels): SourceExtent | undefined => servers.find((server) => labelsEqual(server.labels, labels))
    const last = this.renames.at(-1)
    // A server that got another one's labels by mistake continues with the blocks that it has left behind
    const isCorrection = last?.kind === 'occupied' && extentOf(last.from) !== undefined
    const from = isCorrection ? last.from : previous
    const isCertain = at === 'reload' && this.#stored?.owned === this.#target(from)
    const kind = extentOf(to) !== undefined ? 'occupied' : isCertain ? 'same' : 'unconfirmed'
    const atMs = Math.max(Math.ceil(this.#deps.clock.nowMs()), (last?.atMs ?? 0) + 1)
    return { from, to, kind, atMs, untilMs: Math.max(atMs, (extentOf(from)?.endMs ?? 0) + 1) }
  }
}
