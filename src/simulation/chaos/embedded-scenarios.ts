// Repeats some scenarios of `promhive chaos` with the nodes' embedded Alertmanagers in place of separate ones.
// Hosts are the scrape targets h0 to h7, and the pager is the webhook that records notifications. Alerts of hosts with
// odd numbers follow the routes that a tenant (the team) has saved, and the others those of the configuration file.
import { hasSilence, silenceHost } from './alertmanager-api.ts'
import { until } from './catch-up.ts'
import { machineScenarios } from './machine-scenarios.ts'
import { natsScenarios } from './nats-scenarios.ts'
import { nodeScenarios } from './node-scenarios.ts'
import type { Scenario } from './scenario.ts'

const repeatedNames = ['node-killed', 'node-paused', 'join-and-drain', 'nats-minority', 'one-way', 'survivor-of-two']
const silencedHost = 'h3'
const silenceMsMax = 30_000

/** Also checks that a silenced host causes no page during the faults, and that no host is resolved while down. */
function withEmbeddedAlertmanagers(scenario: Scenario): Scenario {
  return {
    ...scenario,
    name: `own-${scenario.name}`,
    about: `${scenario.name}, with the nodes' own Alertmanagers and the routes of a team`,
    needs: { ...scenario.needs, alertmanagers: 0, embedsAlertmanagers: true },
    async run(stage) {
      const { nodes, hosts, pager } = stage.installation
      const urls = nodes.map(({ url }) => `${url}/alertmanager`)
      const silence = await silenceHost(urls.at(-1)!, silencedHost)
      for (const url of urls) await until('every node has the silence', silenceMsMax, () => hasSilence(url, silence))
      hosts.down.add(silencedHost)

      const pagesBefore = pager.pages.length
      await scenario.run(stage)

      const pages = pager.pages.slice(pagesBefore)
      if (pages.some(({ host }) => host === silencedHost))
        stage.report(`${silencedHost} was paged although it is silenced`)
      for (const { host, status } of pages)
        if (status === 'resolved' && hosts.down.has(host)) stage.report(`${host} was resolved although it is down`)
    },
  }
}

export const embeddedScenarios: readonly Scenario[] = [...nodeScenarios, ...natsScenarios, ...machineScenarios]
  .filter(({ name }) => repeatedNames.includes(name))
  .map(withEmbeddedAlertmanagers)
