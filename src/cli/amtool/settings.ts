// Reads the defaults of amtool's flags from its YAML files, with lines such as `output: extended` or
// `alertmanager.url: http://am:9093`. Source: alertmanager cli/config.
import type { Command, Option } from 'commander'
import { PromhiveError, messageOf } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import type { CheckIo } from '../tool/check/io.ts'

/** The files in order of priority: the user's, then the machine's. The paths with `prometheus` are those of Debian. */
export function settingsFiles(
  home: string,
  { APPDATA = '', ProgramData = '' }: Readonly<Record<string, string | undefined>> = {},
): string[] {
  const windows = [APPDATA, ProgramData]
    .filter((folder) => folder !== '')
    .map((folder) => `${folder}/amtool/config.yml`)
  const homeFiles = home === '' ? [] : [`${home}/.config/amtool/config.yml`, `${home}/.config/prometheus/amtool.yml`]
  return [...homeFiles, ...windows, '/etc/amtool/config.yml', '/etc/prometheus/amtool.yml']
}

/** Earlier names of flags. */
const oldNames: Readonly<Record<string, string>> = { comment_required: 'require-comment' }

/** Settings by the names of flags. If several files have a setting, the first one counts. */
export function readSettings(
  files: readonly string[],
  io: Pick<CheckIo, 'exists' | 'readFile'>,
): ReadonlyMap<string, string> {
  const settings = new Map<string, string>()
  for (const file of files) {
    if (!io.exists(file)) continue

    let text: string
    try {
      text = decodeText(io.readFile(file))
    } catch (thrown) {
      throw new PromhiveError('CONFIG_INVALID', `could not load config file: ${file}: ${messageOf(thrown)}`)
    }

    const { root, problems } = parseYaml(text, file)
    const [problem] = problems
    if (problem !== undefined)
      throw new PromhiveError(
        'CONFIG_INVALID',
        `could not load config file: ${file}:${problem.line}: ${problem.message}`,
      )
    // An empty file parses as an empty scalar
    if (root.kind === 'scalar' && root.text === '') continue
    if (root.kind !== 'map')
      throw new PromhiveError(
        'CONFIG_INVALID',
        `could not load config file: ${file}: it is not a list of flags and values`,
      )

    const writtenNames = new Set(root.pairs.map(({ key }) => key.text))
    for (const { key, value } of root.pairs) {
      const name = oldNames[key.text] ?? key.text
      // If a file has both the earlier and the current name, the current one counts
      if (name !== key.text && writtenNames.has(name)) continue
      if (value.kind === 'scalar' && !settings.has(name)) settings.set(name, value.text)
    }
  }
  return settings
}

/** Changes the defaults of flags. The command line overrides them. */
export function applySettings(command: Command, settings: ReadonlyMap<string, string>): void {
  for (const option of command.options) {
    const flagName = option.long?.replace(/^--(?:no-)?/, '') ?? ''
    const value = settings.get(flagName)
    if (value === undefined || value === '') continue
    try {
      command.setOptionValueWithSource(option.attributeName(), parseValue(option, value), 'config')
    } catch (thrown) {
      throw new PromhiveError(
        'CONFIG_INVALID',
        `config file: ${option.long}: cannot use ${JSON.stringify(value)}: ${messageOf(thrown)}`,
      )
    }
  }
  for (const child of command.commands) applySettings(child, settings)
}

function parseValue(option: Option, text: string): unknown {
  if (option.isBoolean() || option.negate) return parseBoolean(text)
  const noEarlierValue = undefined
  return option.parseArg?.(text, noEarlierValue) ?? text
}

/** Accepts the spellings of YAML and of Go's flags. */
function parseBoolean(text: string): boolean {
  if (/^(true|t|yes|y|on|1)$/i.test(text)) return true
  if (/^(false|f|no|n|off|0)$/i.test(text)) return false
  throw new Error('it is neither true nor false')
}
