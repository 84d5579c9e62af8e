// Saves copies into a directory: of Grafana's dashboards, or of what users have saved on a server. A hidden file
// records what was written, so that a later import replaces only the files that nobody has edited since.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { md5 } from '../../../core/base/digests.ts'
import { directoryOf, replaceFile, type Disk } from '../../../core/ports/disk.ts'
import { jsonOrNull, recordOf } from '../json.ts'
import type { FetchedDashboard } from './api.ts'

const checksumOf = (bytes: Uint8Array): string => Buffer.from(md5(bytes)).toString('hex')

/** `kept`: somebody has edited the file, which is then not overwritten. */
type Outcome = 'saved' | 'unchanged' | 'kept'

export class ImportedFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #recordPath: string
  /** The content of the hidden file: by file name, the checksum of what the last import wrote. */
  readonly #checksums: Record<string, unknown>

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
    this.#recordPath = `${directory}/.imported`
    this.#checksums = disk.exists(this.#recordPath) ? { ...recordOf(jsonOrNull(disk.read(this.#recordPath))) } : {}
  }

  /** The files that imports have written, and that still exist. */
  names(): string[] {
    return Object.keys(this.#checksums).filter((name) => this.#disk.exists(`${this.#directory}/${name}`))
  }

  /** The file is named by uid, so that a dashboard keeps it when it is renamed or moved. */
  save({ uid, json }: FetchedDashboard): Readonly<{ path: string; result: Outcome }> {
    const name = `${encodeURIComponent(uid).replaceAll('.', '%2E')}.json`
    const result = this.saveFile(name, utf8Bytes(`${JSON.stringify(json, null, 2)}\n`))
    return { path: `${this.#directory}/${name}`, result }
  }

  /** @param name relative to the directory. */
  saveFile(name: string, bytes: Uint8Array): Outcome {
    const disk = this.#disk
    const path = `${this.#directory}/${name}`
    const newChecksum = checksumOf(bytes)
    const fileChecksum = disk.exists(path) ? checksumOf(disk.read(path)) : null
    const isUpToDate = fileChecksum === newChecksum
    const differsFromLastImport = fileChecksum !== null && fileChecksum !== this.#checksums[name]
    if (differsFromLastImport && !isUpToDate) return 'kept'

    disk.makeDirectory(directoryOf(path))
    if (!isUpToDate) replaceFile(disk, path, bytes)
    if (this.#checksums[name] !== newChecksum) {
      this.#checksums[name] = newChecksum
      replaceFile(disk, this.#recordPath, utf8Bytes(`${JSON.stringify(this.#checksums, null, 2)}\n`))
    }
    return isUpToDate ? 'unchanged' : 'saved'
  }
}
