// Moving the secrets and templates out of alertmanager.yml changes neither the configuration nor a message.
import { expect, it } from 'vitest'
import { destinationDigests } from '../../../src/alerting/alertmanager/receivers/destination-digest.ts'
import { templateData } from '../../../src/alerting/alertmanager/templates/data.ts'
import { openTemplates } from '../../../src/alerting/alertmanager/templates/templates.ts'
import { sampleNotification } from '../../../src/cli/amtool/templates.ts'
import { withIgnored } from '../../../src/cli/git/ignore-file.ts'
import { moveSecrets, writtenSecrets } from '../../../src/cli/git/moved-secrets.ts'
import { moveTemplates } from '../../../src/cli/git/moved-templates.ts'
import { alertmanagerFile } from '../../../src/cli/init/alertmanager-file.ts'
import { destinationsOf } from '../../../src/cli/init/destinations.ts'
import {
  loadAlertmanagerConfig,
  parseAlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { withSecrets } from '../../../src/config/alertmanager/secret-files.ts'
import { withFiles } from '../../../src/config/shared-changes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { pairsIn } from '../../../src/core/yaml/scalar-edit.ts'
import { readYamlData } from '../../../src/core/yaml/text-edit.ts'
import { parseYaml } from '../../../src/core/yaml/tree.ts'

const handWritten = `global: { "smtp_auth_password": 'hidden''1', smtp_smarthost: 'a:1', smtp_from: a@example.org }
route: { receiver: a }
receivers:
  - name: a # the café
    slack_configs:
      - &slack
        api_url: &url !!str http://127.0.0.1:1/hidden2 # a comment
        text: |
          é
      - { <<: *slack, channel: b }
    webhook_configs:
      - url: *url
        http_config: { proxy_url: "http://ann:hidden3@127.0.0.1:1", bearer_token: 12345 }
        payload: { topic: "hidden\\"4" }
    pagerduty_configs:
      - { routing_key: '\${env:KEY}', url: 'http://127.0.0.1:1/public' }
    telegram_configs:
      - { bot_token: hidden5, chat_id: 1, api_url: 'http://ann:hidden6@127.0.0.1:1' }
`

it.each([
  ['LF', handWritten],
  ['CRLF', handWritten.replaceAll('\n', '\r\n')],
])('moves the secrets of a file with anchors, quotes and %s, and loads the same', (_, original) => {
  const { text, added } = moveSecrets(original, () => true)
  expect(text).not.toMatch(/hidden|12345/)
  expect(text).toMatch(/# a comment[^]*\$\{env:KEY\}.*public/)
  expect(writtenSecrets(text)).toEqual([])

  const files = new Map([['/am.yml', text], ...added.map((one) => [`/${one.file}`, `${one.text}\r\n`] as const)])
  const readFile = (path: string) => Buffer.from(files.get(path)!)
  const restored = withSecrets('/am.yml', text, readFile)
  expect(readYamlData(restored.text)).toEqual(readYamlData(original))
  expect(moveSecrets(text, () => true)).toEqual({ text, added: [] })

  // Other digests would notify all firing alerts again
  const digestsOf = ({ config }) => destinationDigests('webhook', config.receivers[0].webhook_configs)
  const load = () => loadAlertmanagerConfig('/am.yml', { readFile, mode: 'fallback' })
  expect(digestsOf(load())).toEqual(digestsOf(parseAlertmanagerConfig(original, '/am.yml')))

  files.set(`/${added[0]!.file}`, '\n')
  expect(load().problems).toMatchObject([{ line: 1, message: expect.stringContaining('the file is empty') }])
})

it('gives the same messages with the templates in a file', () => {
  const url = 'http://127.0.0.1:1/topic'
  const flags = { email: 'a@example.org', slack: url, discord: url, teams: url, ntfy: url, pagerduty: 'key' }
  const current = alertmanagerFile(destinationsOf({ ...flags, telegram: '1:a', 'telegram.chat': '5' }))
  // As if an earlier release or the user had written the mail
  const original = current.replace('Open the alert', 'Show the alert')
  const { text, messages } = moveTemplates(original)!
  expect(text).not.toMatch(/.{121}/)
  expect(messages).toContain('{{ define "own.email.html" }}')

  const sample = sampleNotification(0)
  const alerts = sample.alerts.map((alert) => ({ ...alert, annotations: ['description', '<b>_a_ & [b](c)'] }))
  const render = (file: string, templateFiles: { path: string; text: string }[]) => {
    const { templates } = openTemplates(templateFiles, simulatedClock(0))
    return pairsIn(parseYaml(file, '').root).flatMap(({ key, value }) =>
      [sample, { ...sample, alerts }].map((one) =>
        templates[key.text === 'html' ? 'html' : 'text'](value.text, templateData(one)),
      ),
    )
  }
  const expected = render(original, [])
  expect(expected.filter(({ kind }) => kind !== 'ok')).toEqual([])
  expect(render(text, [{ path: 'messages.tmpl', text: messages }])).toEqual(expected)
})

it('ignores each further path once, and only within the directory', () => {
  const usual = withIgnored('', '/a', [])
  const paths = ['/a/data/x', '/a/web.yml', '/a/my [key]*', '/a/store', '/a/store/y', '/a/b.secret', '/b/c', '/a']
  expect(withIgnored(usual, '/a', [...paths, ...paths])).toBe(`${usual}/my\\ \\[key\\]\\*\n/store\n`)
})

it("drops the secret of a removed channel from a hive's record", () => {
  const file = (path: string, text: string) => ({ path, before: null, text, isSecret: true })
  const files = [file('secrets/a.secret', 'hidden'), file('alertmanager.yml', 'url_file: secrets/a.secret')]
  const added = withFiles({ files: [], users: [] }, files, 1)
  expect(added.files).toHaveLength(2)
  expect(withFiles(added, [file('alertmanager.yml', '')], 2).files).toMatchObject([{ path: 'alertmanager.yml' }])
})
