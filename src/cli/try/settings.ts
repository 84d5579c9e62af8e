// The settings of the server that `promhive try` runs beside a production Prometheus. They combine the user's harmless
// flags (`given.applied`), what Prometheus reports of itself (`facts`), and the trial's own paths and addresses.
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

/** @throws PromhiveError CONFIG_INVALID */
export async function trialSettings(
  given: TrialArguments,
  facts: PrometheusFacts,
  directory: string,
): Promise<TrialSettings> {
  // Ignore Prometheus' own listen address, which users copy with its other flags. The trial would take the port from
  // Prometheus, or serve its clients
  const isOfProduction = ({ name, word }: GivenFlag): boolean =>
    name === 'web.listen-address' && word.endsWith(`=${facts.flags[name]}`)
  const applied = given.applied.filter((flag) => !isOfProduction(flag))

  const has = (wanted: string): boolean => applied.some(({ name }) => name === wanted)
  const scrapes = has('config.file') || has('kubernetes.monitors')
  if (has('alertmanager.config.file') && !scrapes)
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

  const defaults = {
    'config.file': `${directory}/prometheus.yml`,
    'storage.tsdb.path': `${directory}/data`,
    'web.listen-address': `127.0.0.1:${await freePort()}`,
    'query.lookback-delta': printDuration(facts.lookbackMs),
    'enable-feature': featuresOf(facts.flags).join(','),
    // Otherwise any web site could read, through a visitor's trial, what the password of Prometheus protects
    'web.cors.origin': '^$',
    'log.level': 'error',
    ...(has('alertmanager.config.file') && { 'alertmanager.web.listen-address': `127.0.0.1:${await freePort()}` }),
  }
  const added = Object.entries(defaults).flatMap(([name, value]) =>
    has(name) || value === '' ? [] : [`--${name}=${value}`],
  )

  const parsed = parseServeFlags([...applied.map(({ word }) => word), ...added], {
    program: 'promhive try',
    version: '',
  })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const settings = settingsOf(parsed)
  checkPartsRun(settings)

  // The trial's external URL is its own listener, with `localhost` in place of a wildcard host
  const address = settings.flags['web.listen-address'][0]!.replace(/^(0\.0\.0\.0|\[::\]|):/, 'localhost:')
  const names = new Set([...given.switchedOff, ...given.applied.filter(isOfProduction)].map(({ name }) => `--${name}`))
  return {
    settings: { ...settings, externalUrl: `${new URL(settings.externalUrl).protocol}//${address}` },
    scrapes,
    switchedOff: Array.from(names, (name) => ({ name, detail: 'Promhive has this flag, but it was not tried.' })),
  }
}
