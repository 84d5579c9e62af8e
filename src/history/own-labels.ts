// The external labels with which a data directory was last used, and their changes (renames.ts).
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { integer, list, object, text } from '../base/shape.ts'
import { labelsEqual, printLabels, type Labels } from '../model/labels.ts'
import type { Clock } from '../ports/clock.ts'
import type { Disk } from '../ports/disk.ts'
import { readState, writeState, type StateFormat } from '../ports/state-file.ts'
import { olderLabels, possibleOrigins } from './older-labels.ts'
import { renameShape, type Rename } from './renames.ts'
import type { SourceExtent } from './sources.ts'

/** `unnamedMs`: see older-labels.ts. */
type Stored = Readonly<{ labels: Labels; renames: readonly Rename[]; unnamedMs: number }>
export type OwnLabelsDependencies = Readonly<{
  disk: Disk
  clock: Pick<Clock, 'nowMs'>
  logger: Logger
  directory: string
  /** The labels of the server from whose blocks this data directory was made. */
  originLabels?: Labels | undefined
}>

const format: StateFormat<Stored> = {
  shape: object({ labels: list(text), renames: list(renameShape), unnamedMs: integer }),
}

/** Undefined if the data directory has never had a bucket. */
export function storedLabels(disk: Disk, directory: string): Labels | undefined {
  const found = readState(disk, `${directory}/labels.json`, format)
  return (typeof found === 'string' ? undefined : found?.labels) ?? olderLabels(disk, directory)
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
  set(labels: Labels, servers: readonly SourceExtent[]): Labels {
    const { disk, clock, logger, directory, originLabels } = this.#deps
    const ifListed = (wanted?: Labels): Labels | undefined => wanted && servers.find((one) => labelsEqual(one.labels, wanted))?.labels
    const previous = this.#stored?.labels ?? olderLabels(disk, directory) ?? ifListed(originLabels) ?? labels
    const rename = labelsEqual(previous, labels) ? null : this.#rename(previous, labels, servers)
    if (rename === null && this.#stored !== null) return labels
    if (rename?.kind === 'occupied')
      logger.warn(
        { labels: printLabels(labels) },
        'the bucket already has blocks with the new external labels: no other server may use them',
      )
    const unnamedMs = this.#stored?.unnamedMs ?? ((originLabels ?? ifListed(previous)) === undefined ? Math.floor(clock.nowMs()) : 0)
    this.#store({ labels, renames: rename === null ? [] : [...this.renames, rename], unnamedMs })
    return rename === null || rename.kind === 'occupied' ? labels : rename.from
  }

  /** The servers whose blocks may repeat this one's samples, although no rename gives them to it. @param renames those of all nodes. */
  possibleDuplicates(servers: readonly SourceExtent[], renames: readonly Rename[]): SourceExtent[] {
    if (this.#stored === null) return []
    const { labels, unnamedMs } = this.#stored
    const unnamed = possibleOrigins(servers, labels, unnamedMs)
    return servers.filter((server) => {
      const about = renames.filter(({ from, to }) => labelsEqual(from, server.labels) && labelsEqual(to, labels))
      const isLeftBehind = about.some(({ kind, untilMs }) => kind === 'occupied' && server.endMs < untilMs)
      return (isLeftBehind || unnamed.includes(server)) && !about.some(({ kind }) => kind === 'copy')
    })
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

  #rename(previous: Labels, to: Labels, servers: readonly SourceExtent[]): Rename {
    const extentOf = (labels: Labels): SourceExtent | undefined => servers.find((server) => labelsEqual(server.labels, labels))
    const last = this.renames.at(-1)
    // A server that got another one's labels by mistake continues with the blocks that it has left behind
    const isCorrection = last?.kind === 'occupied' && extentOf(last.from) !== undefined
    const from = isCorrection ? last.from : previous
    const kind = extentOf(to) === undefined ? 'unconfirmed' : 'occupied'
    const atMs = Math.max(Math.ceil(this.#deps.clock.nowMs()), (last?.atMs ?? 0) + 1)
    return { from, to, kind, atMs, untilMs: Math.max(atMs, (extentOf(from)?.endMs ?? 0) + 1) }
  }
}
