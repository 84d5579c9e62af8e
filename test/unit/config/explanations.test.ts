// The line and the hint that follow the message about a mistake in a file.
import { expect, it } from 'vitest'
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { parseConfig } from '../../../src/config/prometheus-config.ts'
import { parseRuleFile } from '../../../src/config/rule-files.ts'
import { explainProblem, printProblem } from '../../../src/core/schema/problem.ts'
import { maskedLine } from '../../../src/core/yaml/excerpt.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'
import { reloadProblems } from '../../../src/server/reload-problems.ts'

const parsers = {
  prometheus: (text: string) => parseConfig(text, 'f', { glob: () => [], env: () => undefined } as never).problems,
  alertmanager: (text: string) => parseAlertmanagerConfig(text, 'f').problems,
  rules: (text: string) => parseRuleFile(text, 'f', ruleChecks({} as never)).problems,
}
const job = 'scrape_configs:\n  - job_name: node\n'
const withTargets = (targets: string): string => `${job}    static_configs:\n      - targets: ${targets}\n`

// prettier-ignore
it.each([
  ['prometheus', `${job}metric_relabel_configs: []`, '3 | metric_relabel_configs: …', 'belongs in an item of scrape_configs'],
  ['prometheus', 'global:\n  scrape_intervall: 15s', '2 |   scrape_intervall: 15s', 'did you mean scrape_interval?'],
  ['prometheus', withTargets("'127.0.0.1:9100'"), "4 |       - targets: '127.0.0.1:9100'", 'expected a list'],
  ['prometheus', `${job}   static_configs: []`, '3 |    static_configs: …', 'check the indentation'],
  ['prometheus', 'global:\n  scrape_interval: 15', '2 |   scrape_interval: 15', 'with a unit, such as 15s'],
  ['prometheus', withTargets("['http://a:9100']"), "4 |       - targets: ['http://…']", 'without http://'],
  ['prometheus', 'route:\n  receiver: team', '1 | route:', 'an Alertmanager file'],
  [
    'prometheus',
    `${withTargets("['a:9100]")}  - job_name: other\n    static_configs:\n      - targets: ['b:9100']\n`,
    "4 |       - targets: ['a:9100]",
    'the quote that opens in line 4',
  ],
  ['prometheus', `${withTargets('["a:9100]')}\nglobal: {}\n`, '4 |       - targets: ["a:9100]', 'the quote that opens in line 4'],
  ['alertmanager', 'route:\n  receiver: taem\nreceivers:\n  - name: team', '2 |   receiver: taem', 'did you mean team?'],
  [
    'rules',
    'groups:\n- name: g\n  rules:\n  - alert: A\n    expr: predict_liner(a[1h], 1)',
    '5 |     expr: predict_liner(a[1h], 1)',
    'did you mean predict_linear?',
  ],
])('explains a mistake in a file of %s: %j', (kind, text, excerpt, hint) => {
  const [problem] = parsers[kind](text)
  expect(explainProblem(problem).split('\n')).toEqual([
    printProblem(problem),
    `    ${excerpt}`,
    expect.stringContaining(hint),
  ])
})

it.each([
  '  pasword: s3cret',
  '  password:s3cret',
  "  password: 's3cret",
  '  s3cret',
  '  - s3cret',
  '  S3cret: x',
  '  basic_auth: { username: a, password: s3cret }',
  '  job_name: a, password: s3cret }',
  '  job_name: a, "password":"s3cret" }',
  '  scrape_interval: 15 # s3cret',
  "  - targets: ['me:s3cret@host:1']",
  "  - targets: ['https://host/s3cret']",
  "  - targets: ['host?token=s3cret']",
  '  api_url: https://hooks.example.org/s3cret',
])('does not show the secret in %j', (line) => {
  expect(maskedLine(line)).not.toMatch(/s3cret/i)
})

it.each(['|s3cret', '>s3cret', '| s3cret', ']s3cret', '!a!s3cret', '"a"s3cret', "'a' 's3cret'"])(
  'does not show the unquoted password %s',
  (password) => {
    const problems = parsers.prometheus(`${job}    basic_auth:\n      password: ${password}\n`)
    expect(problems).not.toEqual([])
    expect(problems.map(explainProblem).join()).not.toContain('s3cret')
  },
)

it('shows explanations on pages, and counts only the problems', () => {
  const problems = parsers.prometheus(withTargets(JSON.stringify(Array(22).fill('http://a'))))
  const lines = reloadProblems(new Error(['22 problems', ...problems.map(explainProblem)].join('\n')))
  expect(lines).toHaveLength(3 * 20 + 1)
  expect(lines[2]).toContain('without http://. The settings')
  expect(lines.at(-1)).toBe('2 more problems are in the log')
})
