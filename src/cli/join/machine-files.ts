// Reads and writes the configuration files of this machine. Callers give paths such as /etc/promhive/…, and `locate`
// adds `host.root`, which is a temporary directory in tests. Each file is written whole or not at all, so a running
// server never reads a part of one, and an interrupted command can be repeated.
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import type { Host } from '../../core/ports/host.ts'
import { writeAtomically } from '../../core/ports/node/files/write-atomically.ts'
import { configFilesBelow } from '../../server/hive/managed/service-files.ts'
import type { NewFile } from '../init/new-files.ts'

/** The permissions and owners of a file. Without `uid`, it belongs to this process' user. */
export type Access = Readonly<{ mode: number; gid: number; uid?: number }>

export const modeOf = ({ isSecret }: Pick<NewFile, 'isSecret'>): number => (isSecret ? 0o640 : 0o644)

export class MachineFiles implements ConfigFiles {
  readonly readFile = (path: string): Buffer => fs.readFileSync(this.locate(path))
  readonly glob: ConfigFiles['glob']
  readonly #host: Host

  constructor(host: Host) {
    this.#host = host
    this.glob = configFilesBelow(host.root).glob
  }

  locate(path: string): string {
    return this.#host.root + path
  }

  exists(path: string): boolean {
    return fs.existsSync(this.locate(path))
  }

  stat(path: string): fs.Stats {
    return fs.statSync(this.locate(path))
  }

  /** Does not follow a symbolic link. Null if nothing has this name. */
  entry(path: string): fs.Stats | null {
    return unlessAbsent(() => fs.lstatSync(this.locate(path)))
  }

  hasContent(path: string, content: string | Buffer): boolean {
    return this.exists(path) && this.stat(path).isFile() && this.readFile(path).equals(Buffer.from(content))
  }

  /** New directories are readable for all, whatever the umask is. */
  makeDirectory(path: string): void {
    if (this.exists(path)) return
    this.makeDirectory(dirname(path))
    fs.mkdirSync(this.locate(path))
    fs.chmodSync(this.locate(path), 0o755)
    this.#host.disk.syncDirectory(this.locate(dirname(path)))
  }

  replace(path: string, content: string | Buffer, permissions: Access): void {
    this.makeDirectory(dirname(path))
    const install = (draft: string, to: string): void => this.#host.disk.rename(draft, to)
    writeAtomically(this.locate(path), content, { permissions, install })
  }

  remove(path: string): void {
    this.#host.disk.remove(this.locate(path))
  }

  /** Writes new files that belong to the group `gid`. Removes them again if a write or `check` fails. */
  async createAll(files: readonly NewFile[], gid: number, check: () => Promise<void>): Promise<void> {
    try {
      for (const file of files) {
        // An entry without text is a directory
        if (file.text === null) this.makeDirectory(file.path)
        else this.replace(file.path, file.text, { mode: modeOf(file), gid })
      }
      await check()
    } catch (thrown) {
      for (const { path, text } of files.toReversed()) if (text !== null && this.exists(path)) this.remove(path)
      throw thrown
    }
  }
}
