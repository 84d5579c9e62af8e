import { expect, it } from 'vitest'
import { printYaml } from '../../../src/core/schema/dump.ts'
import { checkReceiverGlobals, receiverGlobalFields } from '../../../src/alerting/alertmanager/receivers/global.ts'
import { inheritReceiver, receiverConfig } from '../../../src/alerting/alertmanager/receivers/receiver.ts'
import type { ReceiverOptions } from '../../../src/alerting/alertmanager/receivers/receiver.ts'
import { Reader, field, struct } from '../../../src/core/schema/schema.ts'
import { parseYaml } from '../../../src/core/yaml/tree.ts'

const file = struct('config.plain', {
  global: field(struct('config.plain', receiverGlobalFields, { check: checkReceiverGlobals }), undefined),
  receiver: field(receiverConfig),
})

/** A receiver below its `global`, both as flow YAML: what is used in the end, or the problems with their places. */
function read(global: string, receiver: string): { made: ReceiverOptions; problems: string[] } {
  const tree = parseYaml(`global: ${global}\nreceiver: ${receiver}`, 'am.yml')
  const reader = new Reader(tree, { file: 'am.yml', directory: '/etc/am' })
  const value = file.read(tree.root, reader, '')
  const made = inheritReceiver(value!.receiver, value!.global, reader, { isTrusted: true })
  return { made, problems: reader.problems.map((one) => `${one.path}: ${one.message}`) }
}

it.each([
  ['{}', '{name: a, webhook_configs: [{}]}', 'receiver.webhook_configs[0]: one of url or url_file must be configured'],
  ['{}', '{name: a, webhook_configs: [{url: "ftp://x"}]}', 'receiver.webhook_configs[0].url: unsupported scheme "ftp" for URL'],
  ['{}', '{name: a, webhook_configs: [null]}', 'receiver.webhook_configs[0]: missing webhook config'],
  ['{}', '{name: a, webhook_configs: [{ur: x, url: "http://a"}]}', 'receiver.webhook_configs[0].ur: field ur not found in type webhook.plain, did you mean url?'],
  ['{}', '{name: a, discord_configs: [{webhook_url: "http://pass word/"}]}', 'receiver.discord_configs[0].webhook_url: not a URL: invalid character " " in host name'],
  ['{}', '{name: a, email_configs: [{to: x@y}]}', 'receiver.email_configs[0]: no global SMTP smarthost set|receiver.email_configs[0]: no global SMTP from set'],
  ['{smtp_smarthost: "a:"}', '{name: a}', 'global.smtp_smarthost: address "a:": port cannot be empty'],
  ['{}', '{name: a, slack_configs: [{}]}', 'receiver.slack_configs[0]: no Slack API URL nor App token set either inline or in a file'],
  ['{slack_app_token: a, slack_api_url: "http://b"}', '{name: a}', 'global: at most one of slack_app_token/slack_app_token_file & slack_api_url/slack_api_url_file must be configured'],
  ['{}', '{name: a, sns_configs: [{topic_arn: a, target_arn: b}]}', 'receiver.sns_configs[0]: must provide either a Target ARN, Topic ARN, or Phone Number for SNS config'],
  ['{}', '{name: a, labels: {name: b}}', 'receiver.labels.name: receiver label "name" must match receiver name "a", got "b"'],
  ['{}', '{}', 'receiver: missing name in receiver'],
  ['{}', '{name: a, jira_configs: [{project: p}]}', 'receiver.jira_configs[0]: missing issue_type in jira_config'],
  ['{}', '{name: a, webex_configs: [{room_id: r}]}', 'receiver.webex_configs[0]: missing webex_configs.http_config.authorization'],
])('%s %s', (global, receiver, problems) => {
  expect(read(global, receiver).problems.join('|')).toBe(problems)
}) // prettier-ignore

it('inherits what it does not say itself', () => {
  const global =
    '{slack_app_token: tok, opsgenie_api_url: "http://og/x", opsgenie_api_key_file: key, smtp_smarthost: "m:25", smtp_from: f@g, http_config: {proxy_url: "http://p"}}'
  const { made, problems } = read(
    global,
    '{name: a, slack_configs: [{}], opsgenie_configs: [{}], email_configs: [{to: t@u, hello: own}]}',
  )
  expect(problems).toEqual([])
  const [slack] = made.slack_configs
  expect([slack!.api_url.reveal(), slack!.app_token.reveal(), slack!.http_config!.proxy_url]).toEqual([
    'https://slack.com/api/chat.postMessage',
    'tok',
    'http://p',
  ])
  expect(made.opsgenie_configs[0]).toMatchObject({ api_url: 'http://og/x/', api_key_file: '/etc/am/key' })
  expect(made.email_configs[0]).toMatchObject({
    smarthost: 'm:25',
    from: 'f@g',
    hello: 'own',
    require_tls: true,
    to: 't@u',
  })
})

it('prints without secrets, and reads what it printed', () => {
  const { made } = read(
    '{}',
    '{name: a, webhook_configs: [{url: "http://u:pass@h/token"}], discord_configs: [{webhook_url: "http://h/token"}]}',
  )
  const printed = printYaml(receiverConfig.print(made))
  expect(printed).toBe(`name: a
labels:
  name: a
discord_configs:
- send_resolved: true
  http_config:
    follow_redirects: true
    enable_http2: true
  webhook_url: <secret>
  title: '{{ template "discord.default.title" . }}'
  message: '{{ template "discord.default.message" . }}'
webhook_configs:
- send_resolved: true
  http_config:
    follow_redirects: true
    enable_http2: true
  url: <secret>
  url_file: ""
  max_alerts: 0
  timeout: 0s
`)
  expect(read('{}', `\n${printed.replace(/^/gm, '  ')}`).problems).toEqual([])
})
