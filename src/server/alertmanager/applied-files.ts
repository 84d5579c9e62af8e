// Remembers the files of the configuration that the Alertmanager has applied. The nodes of a hive compare these, and
// not the files on their disks, which a node may not have loaded yet.
import { basename } from 'node:path'
import { secretFilesOf } from '../../config/alertmanager/secret-files.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { decodeText } from '../../core/base/text-file.ts'

export type AppliedFiles = Readonly<{
  /** The configuration file as it was read, before its variables were replaced, followed by its secrets. */
  content: Uint8Array
  /** Covers the variables too. */
  checksum: number
  templatesChecksum: number
}>

/** Passes reads on, and keeps their results until the configuration is applied. */
export class ReadRecorder implements ConfigFiles {
  readonly #source: ConfigFiles
  readonly #contents = new Map<string, Uint8Array>()
  /** Only templates are named by globs. */
  readonly #templatePaths = new Set<string>()

  constructor(source: ConfigFiles) {
    this.#source = source
  }

  readonly readFile: ConfigFiles['readFile'] = (path) => {
    const content = this.#source.readFile(path)
    this.#contents.set(path, content)
    return content
  }

  readonly glob: ConfigFiles['glob'] = (pattern, warn) => {
    const paths = this.#source.glob(pattern, warn)
    for (const path of paths) this.#templatePaths.add(path)
    return paths
  }

  /** To be called before each load, so that the reads of a failed one do not count. */
  clear(): void {
    this.#contents.clear()
    this.#templatePaths.clear()
  }

  /** @param text the configuration file, with the values of its variables. */
  applied(path: string, text: string): AppliedFiles {
    const contentOf = (file: string): Uint8Array => this.#contents.get(file) ?? new Uint8Array()
    // Nodes may keep their files in different directories
    const templates = Array.from(this.#templatePaths, (file) => [basename(file), crc32c(contentOf(file))])
    const secretFiles = secretFilesOf(path, decodeText(contentOf(path)))
    return {
      content: Buffer.concat([path, ...secretFiles].map(contentOf)),
      checksum: crc32c(utf8Bytes(text)),
      templatesChecksum: crc32c(utf8Bytes(JSON.stringify(templates))),
    }
  }
}
