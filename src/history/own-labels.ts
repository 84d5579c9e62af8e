// The external labels with which a data directory was last used, and their changes (renames.ts).
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { list, object, text } from '../base/shape.ts'
import { labelsEqual, printLabels, type Labels } from '../model/labels.ts'
import type { Clock } from '../ports/clock.ts'
import type { Disk } from '../ports/disk.ts'
import { readState, writeState, type StateFormat } from '../ports/state-file.ts'
import { olderLabels } from './older-labels.ts'
import { renameShape, type Rename } from './renames.ts'
import type { SourceExtent } from './sources.ts'

type Stored = Readonly<{ labels: Labels; renames: readonly Rename[] }>
export type OwnLabelsDependencies = Readonly<{ disk: Disk; clock: Pick<Clock, 'nowMs'>; logger: Logger; directory: string }>

const format: StateFormat<Stored> = { shape: object({ labels: list(text), renames: list(renameShape) }) }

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
    const { disk, logger, directory } = this.#deps
    const previous = this.#stored?.labels ?? olderLabels(disk, directory, servers) ?? labels
    const rename = labelsEqual(previous, labels) ? null : this.#rename(previous, labels, at, servers)
    if (rename === null && this.#stored !== null) return labels
    if (rename?.kind === 'occupied')
      logger.warn(
        { labels: printLabels(labels) },
        'the bucket already has blocks with the new external labels: no other server may use them',
      )
    this.#stored = { labels, renames: rename === null ? [] : [...this.renames, rename] }
    try {
      writeState(disk, this.#path, format, this.#stored)
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, 'cannot record the external labels: the next start tries again')
    }
    return rename === null || rename.kind === 'occupied' ? labels : rename.from
  }

  #rename(previous: Labels, to: Labels, at: 'start' | 'reload', servers: readonly SourceExtent[]): Rename {
    const extentOf = (labels: Labels): SourceExtent | undefined => servers.find((server) => labelsEqual(server.labels, labels))
    const last = this.renames.at(-1)
    // A server that got another one's labels by mistake continues with the blocks that it has left behind
    const isCorrection = last?.kind === 'occupied' && extentOf(last.from) !== undefined
    const from = isCorrection ? last.from : previous
    const isCertain = at === 'reload' && (this.renames.at(isCorrection ? -2 : -1)?.kind ?? 'same') === 'same'
    const kind = extentOf(to) !== undefined ? 'occupied' : isCertain ? 'same' : 'unconfirmed'
    const atMs = Math.max(Math.ceil(this.#deps.clock.nowMs()), (last?.atMs ?? 0) + 1)
    return { from, to, kind, atMs, untilMs: Math.max(atMs, (extentOf(from)?.endMs ?? 0) + 1) }
  }
}
