// The settings of the server that `promhive try` runs beside a production Prometheus. They combine the user's harmless
// flags (`given.applied`), what Prometheus reports of itself (`facts`), and the trial's own paths and addresses.
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import type { Remark } from '../../../protocols/http/trial.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { parseServeFlags } from '../../config/serve-flags.ts'
import { printDuration } from '../../core/model/duration.ts'
import { checkPartsRun, settingsOf, type Settings } from '../../server/prometheus/settings.ts'
import type { GivenFlag, TrialArguments } from '../../analysis/trial/flags.ts'
import { featuresOf } from '../../analysis/trial/obstacles.ts'
import type { PrometheusFacts } from '../../analysis/trial/source/prometheus.ts'
import { freePort } from '../../core/ports/node/net/free-port.ts'

/** `scrapes`: the trial scrapes targets itself. `switchedOff`: the given flags that are not applied. */
export type TrialSettings = Readonly<{ settings: Settings; scrapes: boolean; switchedOff: readonly Remark[] }>

/** The start of an address that listens on all interfaces: `0.0.0.0:`, `[::]:` or `:`. */
const wildcardHost = /^(0\.0\.0\.0|\[::\]|):/

/** @throws PromhiveError CONFIG_INVALID */
export async function trialSettings(
  given: TrialArguments,
  facts: PrometheusFacts,
  directory: string,
): Promise<TrialSettings> {
  // Ignore Prometheus' own listen address, which users copy with its other flags. The trial would take the port from
  // Prometheus, or serve its clients
  const isPrometheusAddress = ({ name, word }: GivenFlag): boolean =>
    name === 'web.listen-address' && word.endsWith(`=${facts.flags[name]}`)
  const applied = given.applied.filter((flag) => !isPrometheusAddress(flag))

  const isApplied = (wanted: string): boolean => applied.some(({ name }) => name === wanted)
  const scrapes = isApplied('config.file') || isApplied('kubernetes.monitors')
  if (isApplied('alertmanager.config.file') && !scrapes)
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use --alertmanager.config.file without --config.file: no rule would be evaluated',
    )

  // Without --config.file, the configuration has only the intervals of Prometheus
  const global = {
    scrape_interval: printDuration(facts.scrapeIntervalMs),
    evaluation_interval: printDuration(facts.evaluationIntervalMs),
  }
  writeFileSync(`${directory}/prometheus.yml`, JSON.stringify({ global }))

  // Other users of this machine can reach the trial's ports, but may lack the password of Prometheus
  const secretPrefix = `/${randomBytes(16).toString('hex')}`
  const alertmanagerAddress = isApplied('alertmanager.config.file') ? `127.0.0.1:${await freePort()}` : null

  const defaults = {
    'config.file': `${directory}/prometheus.yml`,
    'storage.tsdb.path': `${directory}/data`,
    'web.listen-address': `127.0.0.1:${await freePort()}`,
    'web.route-prefix': secretPrefix,
    'query.lookback-delta': printDuration(facts.lookbackMs),
    'enable-feature': featuresOf(facts.flags).join(','),
    // Allow no other origin. Otherwise any web site could use the user's browser to read, through the trial, what the
    // password of Prometheus protects
    'web.cors.origin': '^$',
    'log.level': 'error',
    ...(alertmanagerAddress !== null && {
      'alertmanager.web.listen-address': alertmanagerAddress,
      'alertmanager.web.external-url': `http://${alertmanagerAddress}${secretPrefix}`,
    }),
  }
  const defaultArguments = Object.entries(defaults)
    .filter(([name, value]) => !isApplied(name) && value !== '')
    .map(([name, value]) => `--${name}=${value}`)
  // A flag's `word` is its whole argument, such as `--log.level=info`
  const givenArguments = applied.map(({ word }) => word)

  const parsed = parseServeFlags([...givenArguments, ...defaultArguments], {
    program: 'promhive try',
    version: '',
  })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const settings = settingsOf(parsed)
  checkPartsRun(settings)

  // The trial's external URL is its own listener, with `localhost` in place of a wildcard host
  const address = settings.flags['web.listen-address'][0]!.replace(wildcardHost, 'localhost:')
  const switchedOffFlags = [...given.switchedOff, ...given.applied.filter(isPrometheusAddress)]
  const switchedOffNames = new Set(switchedOffFlags.map(({ name }) => `--${name}`))
  return {
    settings: { ...settings, externalUrl: `${new URL(settings.externalUrl).protocol}//${address}${secretPrefix}` },
    scrapes,
    switchedOff: Array.from(switchedOffNames, (name) => ({
      name,
      detail: 'Promhive has this flag, but it was not tried.',
    })),
  }
}
