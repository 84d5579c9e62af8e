// The pages of the three servers, from their tables of flags.
import { alertmanagerFlagTable } from '../../src/config/alertmanager/alertmanager-flags.ts'
import { featureNames } from '../../src/config/features.ts'
import type { FlagSpec } from '../../src/config/flag-parser.ts'
import {
  defaultOf,
  flagsByTopic,
  placeholderOf,
  usualFlags,
  type CommandHelp,
} from '../../src/config/help/flag-help.ts'
import { alertmanagerHelp, pushgatewayHelp, serveHelp } from '../../src/config/help/server-help.ts'
import { pushgatewayFlagTable } from '../../src/config/pushgateway-flags.ts'
import { serveFlagTable } from '../../src/config/serve-flags.ts'
import { code, codeBlock, fromPlainText, guideLink, page, paragraph, table, type Files } from './markdown.ts'

type Server = Readonly<{ name: string; help: CommandHelp; flags: readonly FlagSpec[]; appendix?: readonly string[] }>

const features = [
  '## Features',
  paragraph(`\`--enable-feature\` takes these names of
    [Prometheus](https://prometheus.io/docs/prometheus/latest/feature_flags/). A few have no
    [effect](../reference/configuration.md#flags).`),
  paragraph(featureNames.map(code).join(', ')),
]

export const servers: readonly Server[] = [
  { name: 'serve', help: serveHelp, flags: serveFlagTable, appendix: features },
  { name: 'alertmanager', help: alertmanagerHelp, flags: alertmanagerFlagTable },
  { name: 'pushgateway', help: pushgatewayHelp, flags: pushgatewayFlagTable },
]

export function serverPage({ name, help, flags, appendix = [] }: Server): Files {
  const sections = [usualFlags(help, flags), ...flagsByTopic(help.topics!, flags)]

  return page(name, `promhive ${name}`, [
    paragraph(help.about),
    codeBlock('sh', help.example!),
    'Write `--flag=value` or `--flag value`. A flag without a value is a switch, and `--no-flag` turns it off.',
    ...sections.flatMap((section) => {
      const isForServers = section.flags.every(({ mode }) => mode === 'server')
      const notes = [section.guide && guideLink(section.guide), isForServers ? 'An agent refuses these flags.' : '']
      const rows = section.flags.map((flag) => flagRow(flag, { showsMode: !isForServers }))
      return [`## ${section.title}`, paragraph(notes.join(' ')), table(rows)]
    }),
    ...appendix,
  ])
}

const modeNotes = { server: 'Not for agents.', agent: 'Only for agents.' }

export function flagRow(flag: FlagSpec, { showsMode = false } = {}): Record<string, string> {
  const sentences = [flag.help]
  if (flag.alias !== undefined) sentences.push(`Its earlier name --${flag.alias} still works.`)
  if (flag.mode !== undefined && showsMode) sentences.push(modeNotes[flag.mode])
  if (flag.hidden === true) sentences.push('Not listed by --help.')
  const meaning = fromPlainText(sentences.join(' '))

  if (flag.kind === 'bool')
    return { flag: code(`--${flag.name}`), default: flag.initial === 'true' ? 'on' : 'off', meaning }
  return { flag: code(`--${flag.name}=${placeholderOf(flag)}`), default: code(defaultOf(flag)), meaning }
}
