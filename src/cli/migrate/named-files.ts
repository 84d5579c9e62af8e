// Finds the files that a configuration names, and checks that Promhive will be able to read them. Secrets are read only
// when a notification is sent, so neither a start nor the comparison after the move would notice an unreadable one.
import { closeSync, constants, existsSync, openSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { ifUsable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { Host } from '../../core/ports/host.ts'
import type { Account } from '../../core/ports/systemd.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import { refusal } from './plan.ts'

export type NamedFile = Readonly<{ key: string; path: string }>
type Service = Readonly<{ configFile: string; account: Account }>

/** Other keys that end in `_file` may be logs that do not exist yet. */
const secretKey = /(^|_)(username|password|credentials|token|secret|key|cert|ca|kubeconfig)_file$/

/** The keys of these maps are names that the user chooses, such as those of labels, and not settings. */
const freeFormMap =
  /^((external_)?labels|(endpoint_)?params|((source|target)_)?match(_re)?|attributes|claims|details|fields|headers|node_meta|payload|proxy_connect_header)$/

/** The values of all settings that end in `_file`. */
export function namedFiles(configFile: string): NamedFile[] {
  const within = (node: YamlNode | null, key: string): NamedFile[] => {
    if (node === null || freeFormMap.test(key)) return []
    if (node.kind === 'list') return node.items.flatMap((item) => within(item, key))
    if (node.kind === 'map') return node.pairs.flatMap((pair) => within(pair.value, pair.key.text))
    return key.endsWith('_file') && node.text !== '' ? [{ key, path: resolve(dirname(configFile), node.text) }] : []
  }
  return within(parseYaml(decodeText(readFileSync(configFile)), configFile).root, '')
}

/**
 * Throws unless the new service can read the files of its configuration: all that the old service can read, and all
 * secrets that the old configuration does not name.
 */
export function checkNamedFiles(host: Pick<Host, 'asUser'>, before: Service, after: Service): void {
  // `ifUsable` gives null if the file cannot be opened. O_NONBLOCK keeps a named pipe from blocking
  const canRead = (account: Account, path: string): boolean =>
    host.asUser(
      account,
      () => ifUsable(() => closeSync(openSync(path, constants.O_RDONLY | constants.O_NONBLOCK))) !== null,
    )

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
