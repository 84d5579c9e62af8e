import { expect, it } from 'vitest'
import { advertisedAddress, parseAddress } from '../../../cluster/gossip/address.ts'
import { type GossipOptions } from '../../../cluster/gossip/options.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import type { Sockets } from '../../../src/core/ports/sockets.ts'
import { defaultGossipOptions } from '../../support/default-options.ts'

const advertised = async (own: readonly string[], options: Partial<GossipOptions> = {}): Promise<string> => {
  const sockets = {
    ownAddresses: () => own,
    lookUp: async (name: string) => (name === 'am-1' ? ['10.9.9.9'] : /^[\d.:]+$/.test(name) ? [name] : []),
  }
  const { host, port } = await advertisedAddress(
    { ...defaultGossipOptions, ...options },
    { host: '0.0.0.0', port: 9094 },
    sockets as unknown as Sockets,
    silentLogger,
  )
  return `${host} ${port}`
}

it('tells others a private address of this machine, unless it is told what to say', async () => {
  expect(await advertised(['8.8.8.8', '172.32.0.1', '172.20.0.1', '10.0.0.1'])).toBe('172.20.0.1 9094')
  expect(await advertised(['8.8.8.8'], { allowPublicAdvertiseAddress: true })).toBe('8.8.8.8 9094')
  expect(await advertised(['8.8.8.8'])).toBe('127.0.0.1 9094') // with a warning: it is of use alone
  expect(await advertised(['10.0.0.1'], { listenAddress: '10.0.0.7:9094' })).toBe('10.0.0.7 9094')
  expect(await advertised([], { advertiseAddress: 'am-1:9999' })).toBe('10.9.9.9 9999')
  await expect(advertised([], { advertiseAddress: 'nobody:1' })).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
})

it('reads addresses of flags', () => {
  expect(parseAddress(':9094', 'x')).toEqual({ host: '', port: 9094 })
  expect(parseAddress('[::1]:9094', 'x')).toEqual({ host: '::1', port: 9094 })
  for (const text of ['host', 'host:', '::1:9094', 'host:99999', 'http://host:1'])
    expect(() => parseAddress(text, 'x'), text).toThrow('host and port are wanted')
})
