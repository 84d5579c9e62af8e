// Saves dashboards from Grafana into a directory. A hidden file records what was written, so that a later import
// replaces only the files that nobody has edited since. Files are named by uid, so that a dashboard keeps its file when
// it is renamed or moved.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { md5 } from '../../../core/base/digests.ts'
import { replaceFile, type Disk } from '../../../core/ports/disk.ts'
import { jsonOrNull, recordOf } from '../json.ts'
import type { FetchedDashboard } from './api.ts'

const checksumOf = (bytes: Uint8Array): string => Buffer.from(md5(bytes)).toString('hex')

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

  /** The result is `kept` if somebody has edited the file, which is then not overwritten. */
  save({ uid, json }: FetchedDashboard): Readonly<{ path: string; result: 'saved' | 'unchanged' | 'kept' }> {
    const disk = this.#disk
    const name = `${encodeURIComponent(uid).replaceAll('.', '%2E')}.json`
    const path = `${this.#directory}/${name}`
    const bytes = utf8Bytes(`${JSON.stringify(json, null, 2)}\n`)

    const newChecksum = checksumOf(bytes)
    const fileChecksum = disk.exists(path) ? checksumOf(disk.read(path)) : null
    const isUpToDate = fileChecksum === newChecksum
    const differsFromLastImport = fileChecksum !== null && fileChecksum !== this.#checksums[name]
    if (differsFromLastImport && !isUpToDate) return { path, result: 'kept' }

    disk.makeDirectory(this.#directory)
    if (!isUpToDate) replaceFile(disk, path, bytes)
    if (this.#checksums[name] !== newChecksum) {
      this.#checksums[name] = newChecksum
      replaceFile(disk, this.#recordPath, utf8Bytes(`${JSON.stringify(this.#checksums, null, 2)}\n`))
    }
    return { path, result: isUpToDate ? 'unchanged' : 'saved' }
  }
}
