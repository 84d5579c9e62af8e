import { expect, it } from 'vitest'
import { hasOpenGossip } from '../../../src/server/alertmanager/open-gossip.ts'

it.each([
  ['0.0.0.0:9094', '', true],
  [':9094', '', true],
  ['0.0.0.0:9094', 'tls.yml', false],
  ['127.0.0.1:9094', '', false],
  ['', '', false],
])('gossip on %j with the TLS file %j is open: %s', (address, tls, isOpen) => {
  expect(hasOpenGossip({ 'cluster.listen-address': address, 'cluster.tls-config': tls })).toBe(isOpen)
})
