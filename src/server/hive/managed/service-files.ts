// The configuration of a service, as `promhive join` and `promhive cluster pull` copy it from one machine to another.
import { hash } from 'node:crypto'
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import type { FileElsewhere, ServiceFile, ServiceFiles } from '../../../../protocols/bus/member-messages.ts'
import { PromhiveError } from '../../../base/errors.ts'
import { ifUsable } from '../../../base/file-errors.ts'
import { localDirectory, serviceDirectory, serviceSecretFile, targetDirectories } from '../../../config/init-layout.ts'

const bytesMax = 32 << 20
const readableByAll = 0o004
/** Running nodes exchange their targets themselves (shared-targets.ts). */
const notCopied = [basename(serviceSecretFile), localDirectory, ...Object.values(targetDirectories)]

/** Whether a relative path is copied. Hidden names are not, which also excludes `..` and absolute paths. */
export const isCopied = (path: string): boolean =>
  path.split('/').every((name) => /^[^.]/.test(name)) && !notCopied.some((other) => `${path}/`.startsWith(`${other}/`))

/** Whether a file is outside the service's directory. Such files are not copied, only compared by their digests. */
export const isElsewhere = (path: string): boolean => path !== '' && !resolve(path).startsWith(`${serviceDirectory}/`)

/** '' unless the path leads to a readable file. */
export const digestOf = (path: string): string =>
  ifUsable(() => (statSync(path).isFile() ? hash('sha256', readFileSync(path)) : null)) ?? ''

export const filesElsewhere = (paths: readonly string[]): FileElsewhere[] =>
  paths.filter(isElsewhere).map((path) => ({ path: resolve(path), digest: digestOf(path) }))

/** Unreadable paths are listed as skipped. A file is secret unless all users may read it and its parent folders. */
export function readServiceFiles(root: string): ServiceFiles {
  const files: ServiceFile[] = []
  const skipped: string[] = []
  let bytes = 0

  const visit = (directory: string, isPrivate: boolean): void => {
    const entries = ifUsable(() => readdirSync(join(root, directory), { withFileTypes: true }))
    if (entries === null) skipped.push(directory)

    for (const entry of entries ?? []) {
      const path = join(directory, entry.name)
      if (!isCopied(path)) continue
      const stat = ifUsable(() => statSync(join(root, path)))
      const isSecret = isPrivate || ((stat?.mode ?? 0) & readableByAll) === 0
      if (entry.isDirectory()) {
        visit(path, isSecret)
        continue
      }

      bytes += stat?.size ?? 0
      if (bytes > bytesMax)
        throw new PromhiveError(
          'TOO_LARGE',
          `cannot copy ${root}: it has over ${bytesMax >> 20} MiB. Move large files to ${localDirectory}/`,
        )
      const base64 = stat?.isFile() === true ? ifUsable(() => readFileSync(join(root, path), 'base64')) : null
      if (base64 === null) skipped.push(path)
      else files.push({ path, base64, isSecret })
    }
  }

  visit('', false)
  return { files, skipped }
}
