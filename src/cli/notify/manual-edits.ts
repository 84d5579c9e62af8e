// Applies edits to the text of alertmanager.yml. If that is not possible, tells the user what to do by hand.
import { PromhiveError } from '../../core/base/errors.ts'
import { editYaml, type YamlEdit, type YamlPath } from '../../core/yaml/text-edit.ts'

/** A setting that may be secret, with the lines that are indented below it. */
const secretSetting =
  /^( *)((?:api_|webhook_|proxy_)?url|routing_key|bot_token|auth_password|auth_secret|credentials|topic|tls_config):.*(\n\1 .*)*/gm

export function editOrExplain(file: string, text: string, edits: readonly YamlEdit[]): string {
  const { value, problem } = editYaml(text, edits)
  if (problem === null) return value
  const steps = edits.map(instruction).join('\n\n')
  throw new PromhiveError(
    'BAD_REQUEST',
    `Nothing was changed, because ${problem}. Make these changes in ${file} yourself. Positions count from 0.\n\n${steps}`,
  )
}

function instruction(edit: YamlEdit): string {
  if (edit.kind === 'remove') return `Remove ${printPath(edit.path)}.`

  const key = String(edit.path.at(-1))
  const lines = edit.yaml.trimEnd().replace(secretSetting, '$1$2: <secret>').split('\n')
  if (edit.kind === 'set') {
    const value = `${key}:`.search(secretSetting) === 0 ? ['<secret>'] : lines
    return `Set ${printPath(edit.path)} to:\n\n${value.map((line) => `  ${line}`).join('\n')}`
  }

  const position = edit.index === undefined ? 'at its end' : `at position ${edit.index}`
  const item = lines.map((line, index) => (index === 0 ? '  - ' : '    ') + line).join('\n')
  return `Add to ${printPath(edit.path)}, ${position}:\n\n${item}`
}

const printPath = (path: YamlPath): string =>
  path
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    .join('')
    .slice(1)
