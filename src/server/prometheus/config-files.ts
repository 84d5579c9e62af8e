// Reads configuration files and resolves globs on the disk, for src/config.
import { globSync, readFileSync, statSync } from 'node:fs'
import { normalize, sep } from 'node:path'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { ConfigFiles } from '../../config/config-files.ts'
import { limits } from '../../base/limits.ts'
import { glob } from '../../discovery/glob.ts'
import { nodeDisk } from '../../ports/node/disk.ts'

export const nodeConfigFiles: ConfigFiles = {
  readFile(path) {
    const size = statSync(path).size
    if (size > limits.configBytesMax) throw new Error(`${size} bytes, limit ${limits.configBytesMax}`)
    return readFileSync(path)
  },
  glob(pattern) {
    // Patterns that only shells know, such as `{a,b}`, have always worked here. A plain name also finds a broken link, to report it
    const asInShells = sep !== '/' || /\*\*|\[!|\[\[:|[{(]|^[^*?[\\]*$/.test(pattern) ? globSync(pattern).sort() : []
    if (asInShells.length > 0) return asInShells
    try {
      return glob(nodeDisk(), pattern)
        .map(normalize)
        .filter((path) => !hiddenEntriesOf(path).some((name) => !pattern.includes(name)))
    } catch (thrown) {
      throw new PromhiveError('CONFIG_INVALID', `cannot use the pattern ${pattern}: ${messageOf(thrown)}`, { pattern }, thrown)
    }
  },
}

/** As in Go, a wildcard matches hidden files. It skips those that cannot be configuration, such as `.git` and a ConfigMap's `..data`. */
function hiddenEntriesOf(path: string): string[] {
  return path.split('/').filter((name) => name.startsWith('.') && !/.\.(ya?ml|json|rules|tmpl|tpl|lib)$/.test(name))
}
