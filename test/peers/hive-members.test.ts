// Nodes that join a hive on a real nats-server, as `promhive serve --cluster.nats=…` does.
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { silentLogger } from '../../src/core/base/logger.ts'
import { parseServeFlags } from '../../src/config/serve-flags.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { nodeRandom } from '../../src/core/ports/node/random.ts'
import { checkHiveFlags, joinHive } from '../../src/server/hive/join.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { temporaryDirectory, until } from '../support/processes.ts'

describe.skipIf(natsMissing !== '')(`members of a hive${natsMissing === '' ? '' : ` (${natsMissing})`}`, () => {
  let nats
  const open = []
  const warnings = []
  const logger = { ...silentLogger, warn: (_, message) => void warnings.push(message) }
  const directory = temporaryDirectory()
  beforeAll(async () => void (nats = await startNats()))
  afterEach(async () => void (await Promise.all(open.splice(0).map((hive) => hive.close()))))
  afterAll(async () => {
    await nats.close()
    directory.remove()
  })
  const join = async (name, ...more) => {
    const argv = [
      `--cluster.nats=${nats.url}`,
      `--cluster.name=${name}`,
      ...more,
      '--web.listen-address=127.0.0.1:9091',
    ]
    const { flags } = parseServeFlags(argv, { program: 'promhive serve', version: '' })
    checkHiveFlags(flags)
    const options = {
      flags,
      dataDirectory: `${directory.path}/${name}`,
      routePrefix: '/p',
      certificate: null,
      managed: null,
      shards: null,
      setDataAside: null,
    }
    const hive = await joinHive(options, { clock: nodeClock(), random: nodeRandom(), disk: nodeDisk(), logger })
    open.push(hive)
    return hive
  }

  it('share shards and work, and come back as who they were', async () => {
    const a = await join('a')
    const b = await join('b', '--cluster.address=http://elsewhere:1/')
    expect(b.membership.table.nodes).toMatchObject([
      { number: 1, name: 'a', address: 'http://127.0.0.1:9091/p' },
      { number: 2, name: 'b', address: 'http://elsewhere:1' },
    ])
    expect(a.membership.table.rows).toHaveLength(16)
    await until('b makes copies', () => a.membership.table.rows.some(({ learning }) => learning.includes(2)))
    await until('the work is shared', () => Math.abs(b.membership.workShares().get(2) - 0.5) < 0.03)
    await b.close()
    open.pop()
    expect((await join('b')).membership.number).toBe(2)
  })

  it('say what is in the way', async () => {
    await join('a')
    await expect(join('a', '--cluster.hive=other')).rejects.toThrow(/belongs to hive/)
    await expect(join('c', '--cluster.shards=12')).rejects.toThrow(
      'cannot use --cluster.shards=12: it must be a power of two up to 256',
    )
    await expect(join('c', '--cluster.replace-after=59s')).rejects.toThrow(
      'cannot use --cluster.replace-after=59s: it must be at least 1m',
    )
    await expect(join('c', '--cluster.nats-credentials=/nowhere')).rejects.toThrow(
      'cannot read NATS credentials from /nowhere',
    )
  })

  it('warn of port 0, which the others cannot reach', async () => {
    const aboutPort = () => warnings.filter((message) => message.includes('--web.listen-address has port 0'))
    await join('fixed', '--cluster.hive=fixed')
    await join(
      'named',
      '--cluster.hive=named',
      '--web.listen-address=127.0.0.1:0',
      '--cluster.address=http://127.0.0.1:1',
    )
    expect(aboutPort()).toEqual([])
    await join('any', '--cluster.hive=any', '--web.listen-address=127.0.0.1:0')
    expect(aboutPort()).toHaveLength(1)
  })
})
