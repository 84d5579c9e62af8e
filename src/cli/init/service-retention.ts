// Works out a server's retention from its flags and files, without running it. Commands that hand samples to a server,
// such as `join` and `migrate`, use this to warn of what that server would remove.
import { noRetentionRules } from '../../core/model/retention-rules.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { Reader } from '../../core/schema/schema.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { parseRetentionRules } from '../../config/retention/rules-file.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { finishStorage, retentionOfFlags, storageConfig, type StorageOptions } from '../../config/storage-config.ts'
import { retentionOf, unlimitedRetention, type StatedRetention } from '../../storage/retention/stated-retention.ts'

type ReadFile = (path: string) => Uint8Array

/** Reads only the section `storage` of the configuration. If that is unusable, the flags count. */
export function storageOptionsOf(flags: ServeFlags, readFile: ReadFile): StorageOptions {
  const file = flags['config.file']
  const tree = parseYaml(readTextOrEmpty(file, readFile), file)
  const section = tree.root.kind === 'map' ? tree.root.pairs.find(({ key }) => key.text === 'storage') : undefined
  const configured = section && storageConfig.read(section.value, new Reader(tree, { file }), 'storage')
  return finishStorage(configured ?? storageConfig.defaults(), retentionOfFlags(flags)).options
}

export function serviceRetention(flags: ServeFlags, readFile: ReadFile): StatedRetention {
  // With a bucket, samples outlast the local retention, so there is nothing to warn of
  const hasBucket = flags['objstore.config-file'] !== '' || flags['objstore.config'] !== ''
  if (hasBucket) return unlimitedRetention

  const path = flags['storage.retention.file']
  const rules = path === '' ? null : parseRetentionRules(readTextOrEmpty(path, readFile), { path }).rules
  const retention = retentionOf(storageOptionsOf(flags, readFile), rules ?? noRetentionRules)
  return { ...retention, keepsAvailability: flags['storage.keep-availability'] }
}

/** '' if the file is missing or cannot be read. */
function readTextOrEmpty(path: string, readFile: ReadFile): string {
  return unlessUnusable(() => decodeText(readFile(path))) ?? ''
}
