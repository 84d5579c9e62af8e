// A redirect may drop what these receivers get, so no other alert must be able to reach them.
import { expect, it } from 'vitest'
import { heartbeatReceivers } from '../../../../src/alerting/alertmanager/routing/heartbeat.ts'
import { parseAlertmanagerConfig } from '../../../../src/config/alertmanager/alertmanager-config.ts'

it.each([
  ['{ matchers: [alertname=Watchdog], receiver: a }', ['a']],
  ['{ match_re: { alertname: "Watchdog|DeadMansSwitch" }, receiver: a }', ['a']],
  ['{ match: { alertname: DeadMansSwitch }, routes: [{ matchers: [site=x], receiver: a }] }', ['a']],
  ['{ matchers: [alertname=Watchdog] }', []],
  ['{ matchers: [alertname=Watchdog], receiver: a }, { matchers: [site=x], receiver: a }', []],
  ['{ matchers: [alertname=~"Watchdog|Down"], receiver: a }', []],
  ['{ matchers: [alertname!=Watchdog], receiver: a }', []],
])('with the routes %s, %j get only heartbeats', (routes, expected) => {
  const text = `route: { receiver: top, routes: [${routes}] }\nreceivers: [{ name: top }, { name: a }]`
  expect([...heartbeatReceivers(parseAlertmanagerConfig(text, '').config!.route)]).toEqual(expected)
})
