import { expect, it } from 'vitest'
import { hasOpenGossip } from '../../../src/server/alertmanager/open-gossip.ts'

it.each([
  ['0.0.0.0:9094', '', '', true],
  [':9094', '', '', true],
  ['0.0.0.0:9094', 'tls.yml', '', false],
  ['0.0.0.0:9094', '', 'secret', false],
  ['127.0.0.1:9094', '', '', false],
  ['', '', '', false],
])('gossip on %j with the TLS file %j and the secret %j is open: %s', (address, tls, secret, isOpen) => {
  const flags = { 'cluster.listen-address': address, 'cluster.tls-config': tls, 'cluster.secret-file': secret }
  expect(hasOpenGossip(flags)).toBe(isOpen)
})
