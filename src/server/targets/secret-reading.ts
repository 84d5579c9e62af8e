// Reads the secrets of a running check. `promhive remove` deletes them at once, but the check runs until discovery has
// noticed its removal, and must not fail meanwhile.
import { removedSuffix } from '../../config/init-layout.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import type { Check } from '../../ingest/checks/definition.ts'
import type { ReadSecretFile } from '../../ingest/checks/secrets.ts'
import { secretFilePath } from './file-name.ts'

type Files = Readonly<{ read: (path: string) => Uint8Array }>

/** A file that is missing without a tombstone is still an error. What was read is forgotten with its check. */
export function secretReaders(configFile: string, files: Files): (check: Check) => ReadSecretFile {
  const lastRead = new WeakMap<Check, Uint8Array>()
  const hasTombstone = (path: string): boolean => unlessAbsent(() => files.read(path + removedSuffix)) !== null

  return (check) => (name) => {
    const path = secretFilePath(configFile, name)
    try {
      const bytes = files.read(path)
      lastRead.set(check, bytes)
      return bytes
    } catch (thrown) {
      const bytes = lastRead.get(check)
      if (bytes === undefined || !hasTombstone(path)) throw thrown
      return bytes
    }
  }
}
