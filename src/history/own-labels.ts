// The external labels with which a data directory was last used, and their changes (renames.ts).
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { list, object, text } from '../base/shape.ts'
import { labelsEqual, type Labels } from '../model/labels.ts'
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

  /** Returns the previous labels. @param servers those in the bucket's last list. */
  set(labels: Labels, at: 'start' | 'reload', servers: readonly SourceExtent[]): Labels {
    const { disk, clock, logger, directory } = this.#deps
    const from = this.#stored?.labels ?? olderLabels(disk, directory, servers) ?? labels
    const renames = [...this.renames]
    if (!labelsEqual(from, labels)) {
      const last = renames.at(-1)
      const atMs = Math.max(Math.ceil(clock.nowMs()), (last?.atMs ?? 0) + 1)
      const extentOf = (some: Labels): SourceExtent | undefined => servers.find((server) => labelsEqual(server.labels, some))
      // A server that gets another one's labels by mistake must not take their blocks along when this is corrected
      const isCertain = at === 'reload' && extentOf(labels) === undefined && last?.kind !== 'unconfirmed'
      const untilMs = Math.max(atMs, (extentOf(from)?.endMs ?? 0) + 1)
      renames.push({ from, to: labels, kind: isCertain ? 'same' : 'unconfirmed', atMs, untilMs })
    } else if (this.#stored !== null) return from
    this.#stored = { labels, renames }
    try {
      writeState(disk, this.#path, format, this.#stored)
    } catch (thrown) {
      logger.warn({ err: messageOf(thrown) }, 'cannot record the external labels: the next start tries again')
    }
    return from
  }
}
