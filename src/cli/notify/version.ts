// A version of alertmanager.yml, and the positions of its entries.
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { YamlPath } from '../../core/yaml/text-edit.ts'
import { parseYaml, type YamlNode, type YamlPair } from '../../core/yaml/tree.ts'
import type { Place } from './channels.ts'

/** The file, or a draft of it. */
export type Version = Readonly<{
  text: string
  /** Has the secrets in the place of their files. */
  textWithSecrets: string
  /** What the server would load. */
  config: AlertmanagerConfig
}>

/** For a receiver that does not exist, the position that it will get. */
export function indexOfReceiver({ config: { receivers } }: Version, receiver: string): number {
  const index = receivers.findIndex(({ name }) => name === receiver)
  return index < 0 ? receivers.length : index
}

export const pathOf = (version: Version, { receiver, integration, index }: Place): YamlPath => [
  'receivers',
  indexOfReceiver(version, receiver),
  `${integration}_configs`,
  index,
]

/** The pairs of a map as they are written: without defaults, and before variables are expanded. */
export function pairsAt(text: string, path: YamlPath): readonly YamlPair[] {
  let node: YamlNode | undefined = parseYaml(text, '').root
  for (const step of path) {
    if (node?.kind === 'list') node = node.items[Number(step)]
    else node = node?.kind === 'map' ? node.pairs.find(({ key }) => key.text === step)?.value : undefined
  }
  return node?.kind === 'map' ? node.pairs : []
}
