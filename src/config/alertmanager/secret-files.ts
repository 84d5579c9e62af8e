// The secrets that alertmanager.yml keeps in files of their own, so that it can be in git:
//
//   api_url_file: secrets/slack-3f9a1c.secret      is loaded as      api_url: "‹the text of that file›"
//
// Other files that a setting names are read for each notification, as in Alertmanager. These are read with the
// configuration instead. So a missing one fails the start or the reload, and not the first page. And it works for every
// key, although Alertmanager has no `…_file` for some secrets, such as the URL of a proxy.
import { decodeText } from '../../core/base/text-file.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { printJson } from '../../core/yaml/flow.ts'
import { pairsIn, replaceScalars, type ScalarPair } from '../../core/yaml/scalar-edit.ts'
import type { YamlPath } from '../../core/yaml/text-edit.ts'
import { parseYaml, type YamlNode, type YamlScalar } from '../../core/yaml/tree.ts'
import { baseDirectoryOf, type ConfigFiles } from '../config-files.ts'
import { secretsDirectory, secretSuffix } from '../init-layout.ts'
import { rootPath } from '../places.ts'

export const fileKeySuffix = '_file'
const secretPath = new RegExp(`^${secretsDirectory}/[\\w-]+\\${secretSuffix}$`)

/** @param path relative to the directory of alertmanager.yml. */
export const isSecretFile = (path: string): boolean => secretPath.test(path)

export function secretReferencesIn(root: YamlNode): ScalarPair[] {
  return pairsIn(root).filter(({ key, value }) => key.text.endsWith(fileKeySuffix) && isSecretFile(value.text))
}

/** The paths of the files with the secrets of the alertmanager.yml that has this path and text. */
export function secretFilesOf(path: string, text: string): string[] {
  if (!text.includes(secretSuffix)) return []
  return [...new Set(secretReferencesIn(parseYaml(text, path).root).map(({ value }) => beside(path, value.text)))]
}

function beside(path: string, file: string): string {
  const directory = baseDirectoryOf(path)
  return directory === '' ? file : `${directory.replace(/\/$/, '')}/${file}`
}

export type TextWithSecrets = Readonly<{
  /** Each line keeps its number. */
  text: string
  problems: readonly ConfigProblem[]
}>

/**
 * Puts the secrets in the place of their files.
 * @param isWanted selects settings by their paths, which lack `fileKeySuffix`.
 */
export function withSecrets(
  path: string,
  text: string,
  readFile: ConfigFiles['readFile'],
  isWanted: (setting: YamlPath) => boolean = () => true,
): TextWithSecrets {
  if (!text.includes(secretSuffix)) return { text, problems: [] }

  const tree = parseYaml(text, path)
  const replacements = new Map<YamlScalar, string>()
  const problems: ConfigProblem[] = []
  for (const { path: mapPath, key, value } of secretReferencesIn(tree.root)) {
    const name = key.text.slice(0, -fileKeySuffix.length)
    if (!isWanted([...mapPath, name])) continue

    const report = (why: string): void => {
      const message = `cannot read the secret ${value.text}: ${why}`
      const hint = 'git does not have this file. Copy it from another node or from a backup, or delete this channel'
      problems.push({ file: path, ...tree.place(value.at), path: rootPath, message, hint })
    }
    let secret: string
    try {
      secret = decodeText(readFile(beside(path, value.text))).replace(/[\r\n]+$/, '')
    } catch (thrown) {
      report(messageOf(thrown))
      continue
    }
    if (secret === '') report('the file is empty')

    replacements.set(key, key.plain ? name : printJson(name)).set(value, printJson(secret))
  }
  return { text: replaceScalars(text, replacements), problems }
}
