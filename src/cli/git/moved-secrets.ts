// Moves secrets out of the text of alertmanager.yml. It is the inverse of `withSecrets`, and writes nothing.
import { randomBytes } from 'node:crypto'
import { secretScalarsIn } from '../../config/alertmanager/alertmanager-config.ts'
import { fileKeySuffix } from '../../config/alertmanager/secret-files.ts'
import { secretsDirectory, secretSuffix } from '../../config/init-layout.ts'
import { variableNamesIn } from '../../core/yaml/environment.ts'
import { printJson } from '../../core/yaml/flow.ts'
import { endOf, pairsIn, replaceScalars, type ScalarPair } from '../../core/yaml/scalar-edit.ts'
import { parseYaml, type YamlScalar, type YamlTree } from '../../core/yaml/tree.ts'

/** `file` is relative to the directory of alertmanager.yml. */
type StoredSecret = Readonly<{ key: string; file: string; text: string }>

export type MovedSecrets = Readonly<{
  text: string
  /** The secrets that need a new file. */
  added: readonly StoredSecret[]
}>

/** The secrets that are written in the file, and do not come from a variable. */
function writtenSecretsIn(tree: YamlTree): Set<YamlScalar> {
  const isSecretText = ({ path, key, value }: ScalarPair): boolean => {
    // Whoever knows a topic of ntfy can read its notifications
    if (key.text === 'topic') return path.at(-1) === 'payload' && !value.text.includes('{{')
    return key.text.endsWith('url') && Boolean(URL.parse(value.text)?.username)
  }
  const others = pairsIn(tree.root).flatMap((pair) => (isSecretText(pair) ? [pair.value] : []))
  return new Set(
    [...secretScalarsIn(tree), ...others].filter(({ text }) => text !== '' && variableNamesIn(text).length === 0),
  )
}

/** The secrets in a text of alertmanager.yml, each with its line. */
export function writtenSecrets(text: string): Readonly<{ text: string; line: number }>[] {
  const tree = parseYaml(text, '')
  return Array.from(writtenSecretsIn(tree), (scalar) => ({ text: scalar.text, line: tree.place(scalar.at).line }))
}

/**
 * Equal secrets that are moved together get one file, as the copies of a mail password that release 0.11 has written.
 * @param isMoved decides on each secret. One in a list or in a block stays in any case.
 */
export function moveSecrets(text: string, isMoved: (secret: string) => boolean): MovedSecrets {
  const tree = parseYaml(text, '')
  const secrets = writtenSecretsIn(tree)
  const added: StoredSecret[] = []
  const replacements = new Map<YamlScalar, string>()

  const pairsByValue = Map.groupBy(pairsIn(tree.root), ({ value }) => value)
  for (const [value, pairs] of pairsByValue) {
    const [{ key, path }] = pairs as [ScalarPair]
    // A file cannot keep the line ends after a secret
    const isMovable = secrets.has(value) && endOf(text, value) !== null && !/[\r\n]$/.test(value.text)
    if (!isMovable || !isMoved(value.text)) continue

    let secret = added.find((one) => one.key === key.text && one.text === value.text)
    if (secret === undefined) {
      secret = { key: key.text, file: newFileName(path), text: value.text }
      added.push(secret)
    }
    replacements.set(value, secret.file)
    for (const { key: oldKey } of pairs) {
      const name = oldKey.text + fileKeySuffix
      replacements.set(oldKey, oldKey.plain ? name : printJson(name))
    }
  }
  return { text: replaceScalars(text, replacements), added }
}

/** No name is used twice, so that an old commit cannot lead to the secret of another channel. */
function newFileName(path: ScalarPair['path']): string {
  const integration = path.map((step) => /^(\w+)_configs$/.exec(String(step))?.[1]).find(Boolean) ?? 'global'
  return `${secretsDirectory}/${integration}-${randomBytes(4).toString('hex')}${secretSuffix}`
}
