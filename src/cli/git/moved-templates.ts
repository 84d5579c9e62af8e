// Moves the templates of messages out of the text of alertmanager.yml, into a file of their own. It writes nothing.
import { basename } from 'node:path'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { messagesFile } from '../../config/init-layout.ts'
import { pairsIn, type ScalarPair } from '../../core/yaml/scalar-edit.ts'
import { editYaml } from '../../core/yaml/text-edit.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { firstFree } from '../../server/targets/rule-file.ts'
import { ntfyPayload, textsByIntegration } from '../init/message-templates.ts'

/** Templates by their names. */
type Definitions = ReadonlyMap<string, string>

/** A shorter template can be reviewed where it is. */
const longTemplateLength = 100
const lineLengthMax = 120

const header = `{{/*
The texts of notifications, as Go templates. The channels in alertmanager.yml call them by these names.
After a change, try them with: promhive notify test
*/}}
`

/** A text that several kinds of channels share has the name of the first. */
function builtInNames(): Map<string, string> {
  const names = new Map<string, string>()
  const visit = (value: unknown, name: string): void => {
    if (typeof value === 'object') for (const [key, inner] of Object.entries(value!)) visit(inner, `${name}.${key}`)
    else if (value !== '') names.getOrInsert(value as string, name)
  }
  // Discord's title has no escapes, so mail and PagerDuty use it too
  visit({ title: textsByIntegration['discord']!['title'], ...textsByIntegration, ntfy: ntfyPayload }, 'promhive')
  return names
}

export const isMessagesFile = (pattern: string): boolean => basename(pattern) === messagesFile

/** With template files of their own, users may have redefined the default texts. */
export const hasOwnTemplates = ({ templates }: AlertmanagerConfig): boolean => !templates.every(isMessagesFile)

/** The settings of channels that may be templates. */
const textsIn = (text: string): ScalarPair[] =>
  pairsIn(parseYaml(text, '').root).filter(({ path }) => path[0] === 'receivers' && path.length > 3)

/** Replaces the templates that have one of these names by calls. One that an alias repeats stays. */
export function withCalls(original: string, names: ReadonlyMap<string, string> = builtInNames()): string {
  let text = original
  for (const { path, key, value } of textsIn(original)) {
    const name = names.get(value.text)
    if (name === undefined) continue
    const yaml = `'{{ template "${name}" . }}'`
    text = editYaml(text, [{ kind: 'set', path: [...path, key.text], yaml }]).value ?? text
  }
  return text
}

/**
 * Returns the new alertmanager.yml, and the text for `messagesFile`. That also gets the long templates of earlier
 * releases and of the user, so that no message changes. Null if the list of templates cannot be edited.
 */
export function moveTemplates(original: string): Readonly<{ text: string; messages: string }> | null {
  const listing = withListedFile(original)
  if (listing === null) return null

  const names = builtInNames()
  for (const { path, key, value } of textsIn(listing)) {
    const isMovable = value.text.includes('{{') && !/\{\{-?\s*(define|block)\b|\$\{env:/.test(value.text)
    const isMessage = /^(title(_link)?|text|html|message|fallback|description|client_url|click|Subject)$/.test(key.text)
    if (!isMovable || !isMessage || value.text.length < longTemplateLength) continue
    const taken = new Set(names.values())
    const name = `own.${String(path[2]).replace('_configs', '')}.${key.text}`
    names.getOrInsertComputed(value.text, () => firstFree(name, (candidate) => !taken.has(candidate)))
  }
  const definitions = new Map(Array.from(names, ([template, name]) => [name, template]))
  return { text: withCalls(listing, names), messages: printDefinitions(definitions) }
}

/** The file comes first, so that later ones can redefine its templates. */
function withListedFile(text: string): string | null {
  const { root } = parseYaml(text, '')
  const hasList = root.kind === 'map' && root.pairs.some(({ key }) => key.text === 'templates')
  // At the end of the file, the list would be in the way of those who append a receiver
  const lineEnd = /\r\n?|\n/.exec(text)?.[0] ?? '\n'
  const beforeRoute = text.replace(/^route:/m, `templates: [${messagesFile}]${lineEnd}${lineEnd}$&`)
  if (!hasList && beforeRoute !== text) return beforeRoute
  return editYaml(text, [{ kind: 'insert', path: ['templates'], yaml: messagesFile, index: 0 }]).value
}

function printDefinitions(definitions: Definitions): string {
  const print = ([name, template]: readonly [string, string]): string => {
    const definition = `{{ define "${name}" }}${template}{{ end }}`
    // The user's strings may contain braces
    return name.startsWith('promhive.') ? wrapped(definition) : definition
  }
  return [header, ...Array.from(definitions, (definition) => `${print(definition)}\n`)].join('\n')
}

/** Breaks long lines between two actions. The dash of the second one removes the break from the output. */
function wrapped(template: string): string {
  const [first = '', ...others] = template.split(/(?<=\}\})(?=\{\{ )/)
  let text = first
  for (const piece of others) {
    const lineLength = text.length - text.lastIndexOf('\n') + piece.split('\n')[0]!.length
    text += lineLength > lineLengthMax ? `\n  {{-${piece.slice('{{'.length)}` : piece
  }
  return text
}
