// Finds the files that a configuration names, and checks that Promhive will be able to read them. Secrets are read only
// when a notification is sent, so neither a start nor the comparison after the move would notice an unreadable one.
import { closeSync, constants, existsSync, openSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { Host } from '../../core/ports/host.ts'
import type { Account } from '../../core/ports/systemd.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { refusal } from './plan.ts'

export type NamedFile = Readonly<{ key: string; path: string }>
type Service = Readonly<{ configFile: string; account: Account }>

/** The keys that name files with secrets. Other keys that end in `_file` may name logs that do not exist yet. */
const secretKey = /(^|_)(username|password|credentials|token|secret|key|cert|ca|kubeconfig)_file$/

/** The keys of these maps are names that the user chooses, such as those of labels, and not settings. */
const freeFormMaps = new Set([
  'attributes',
  'claims',
  'details',
  'endpoint_params',
  'external_labels',
  'fields',
  'headers',
  'labels',
  'match',
  'match_re',
  'node_meta',
  'params',
  'payload',
  'proxy_connect_header',
  'source_match',
  'source_match_re',
  'target_match',
  'target_match_re',
])

/** The values of all settings that end in `_file`. */
export function namedFiles(configFile: string): NamedFile[] {
  // `key` is the nearest key above the node. The root has none
  const filesWithin = (node: YamlNode | null, key = ''): NamedFile[] => {
    if (node === null || freeFormMaps.has(key)) return []
    if (node.kind === 'list') return node.items.flatMap((item) => filesWithin(item, key))
    if (node.kind === 'map') return node.pairs.flatMap((pair) => filesWithin(pair.value, pair.key.text))
    return key.endsWith('_file') && node.text !== '' ? [{ key, path: resolve(dirname(configFile), node.text) }] : []
  }
  const { root } = parseYaml(decodeText(readFileSync(configFile)), configFile)
  return filesWithin(root)
}

/**
 * Throws unless the new service can read the files of its configuration: all that the old service can read, and all
 * secrets that the old configuration does not name.
 */
export function checkNamedFiles(host: Pick<Host, 'asUser'>, before: Service, after: Service): void {
  // O_NONBLOCK keeps a named pipe from blocking
  const openAndClose = (path: string): void => closeSync(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK))
  // `unlessUnusable` gives null if the file cannot be opened
  const canRead = (account: Account, path: string): boolean =>
    host.asUser(account, () => unlessUnusable(() => openAndClose(path)) !== null)

  const oldPaths = new Set(namedFiles(before.configFile).map(({ path }) => path))
  for (const { key, path } of namedFiles(after.configFile)) {
    const isNewSecret = secretKey.test(key) && !oldPaths.has(path)
    if (!isNewSecret && !canRead(before.account, path)) continue

    if (!existsSync(path)) throw refusal(`${after.configFile} names ${path} (${key}), which does not exist`)
    if (/^(\/var)?\/tmp\//.test(path))
      throw refusal(`Promhive's service has its own /tmp, and would not find ${path} (${key})`)
    if (!canRead(after.account, path))
      throw refusal(
        `Promhive runs as Prometheus' user with the groups of both services, and cannot read ${path} (${key}). Let its group read it`,
      )
  }
}
