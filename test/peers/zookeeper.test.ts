// Members in a real ZooKeeper: they come, change and go; the line falls silent, and the server starts anew.
import { connect, createServer, type Socket } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openMechanism } from '../../src/ingest/discovery/open.ts'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import { nodeClock } from '../../src/core/ports/node/clock.ts'
import { discoveryBench, targetsOf } from '../support/discovery/discovery.ts'
import { until } from '../support/processes.ts'
import { missingZookeeper, Zookeeper } from '../support/discovery/zookeeper.ts'

const member = (host: string, port = 80): string => JSON.stringify({ serviceEndpoint: { host, port }, status: 'ALIVE' })

describe.skipIf(missingZookeeper !== '')(`ZooKeeper ${missingZookeeper}`, () => {
  let server: Zookeeper
  beforeAll(async () => void (server = await Zookeeper.start()), 90_000)
  afterAll(() => server?.stop())

  function discover(kind: 'serverset' | 'nerve', port: number, ...paths: string[]) {
    const bench = discoveryBench()
    const groups = new Map<string, TargetGroup>()
    const servers = [`127.0.0.1:${port}`]
    const mechanism = openMechanism({ kind, servers, paths, timeoutMs: 1_000 }, 'j', {
      ...bench.ports,
      clock: nodeClock(),
    })
    mechanism.start((changed) => {
      for (const group of changed) groups.set(group.source, group)
    })
    const found = (): string[] => targetsOf([...groups.values()])
    const see = (what: string, hosts: string): Promise<unknown> =>
      until(
        `${what}: ${hosts}`,
        () =>
          found()
            .map((target) => target.split(':')[0])
            .join(' ') === hosts,
        30_000,
        10,
      )
    return { ...bench, mechanism, found, see }
  }

  it('serversets: what comes, changes and goes is seen at once', async () => {
    await server.set('/svc', '')
    await server.set(
      '/svc/a',
      '{"ServiceEndpoint":{"host":"a","port":1},"additionalEndpoints":{"ht-tp":{"host":"b","port":2}},"status":"ALIVE","shard":3}',
    )
    const { mechanism, found, see, troubles, metric } = discover('serverset', server.port, '/svc', '/later')
    await see('the first look', 'a')
    expect(found()).toEqual([
      'a:1{__meta_serverset_endpoint_host=a,__meta_serverset_endpoint_host_ht_tp=b,__meta_serverset_endpoint_port=1,__meta_serverset_endpoint_port_ht_tp=2,__meta_serverset_path=/svc/a,__meta_serverset_shard=3,__meta_serverset_status=ALIVE}',
    ])
    expect([...troubles.values()]).toEqual(['path /later does not exist'])
    await server.set('/svc/b', member('b'))
    await see('a new member', 'a b')
    await server.set('/svc/b', member('c'))
    await see('a changed one', 'a c')
    await server.set('/svc/b', member('d').slice(0, 20))
    await until('trouble', () => troubles.get('/svc/b')?.startsWith('cannot read /svc/b: '))
    expect(found()).toHaveLength(2)
    await server.remove('/svc/b')
    await server.set('/later', '')
    await server.set('/later/e', member('e'))
    await see('one gone, and a path that came', 'a e')
    expect([...troubles]).toEqual([])
    expect(await metric('prometheus_treecache_zookeeper_failures_total')).toBe(2)
    expect(await metric('prometheus_treecache_watcher_goroutines')).toBe(4)
    mechanism.stop()
    await until('nothing is watched', async () => (await metric('prometheus_treecache_watcher_goroutines')) === 0)
  }, 60_000)

  it('nerve: a session that is lost in silence, while members come and go', async () => {
    await server.set('/nerve', '')
    await server.set('/nerve/a', '{"host":"a","port":1,"name":"n"}')
    await server.set('/nerve/b', '{"host":"b","port":1}')
    const lines = new Set<Socket>()
    const proxy = createServer((near) => {
      const far = connect(server.port, '127.0.0.1')
      for (const socket of [near, far]) lines.add(socket.on('error', () => {}))
      near.pipe(far).pipe(near)
    })
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve))
    const { mechanism, found, see, troubles } = discover('nerve', (proxy.address() as { port: number }).port, '/nerve')
    await see('the first look', 'a b')
    expect(found()[0]).toBe(
      'a:1{__meta_nerve_endpoint_host=a,__meta_nerve_endpoint_name=n,__meta_nerve_endpoint_port=1,__meta_nerve_path=/nerve/a}',
    )
    for (const socket of lines) socket.unpipe().pause()
    await server.remove('/nerve/a')
    await server.set('/nerve/c', '{"host":"c","port":1}')
    expect(await until('trouble', () => troubles.get(''))).toMatch(/^lost ZooKeeper at 127\.0\.0\.1:\d+: no answer$/)
    expect(found()).toHaveLength(2)
    await see('what happened meanwhile', 'b c')
    expect([...troubles]).toEqual([])
    mechanism.stop()
    for (const socket of lines) socket.destroy()
    proxy.close()
  }, 60_000)

  it.runIf(process.env['LONG'])(
    'the server starts anew',
    async () => {
      await server.set('/long', '')
      await server.set('/long/a', member('a'))
      const { mechanism, found, see, troubles } = discover('serverset', server.port, '/long')
      await see('the first look', 'a')
      await server.down()
      await until('trouble', () => troubles.get('')?.includes('connection refused'))
      expect(found()).toHaveLength(1)
      await server.up()
      await server.set('/long/b', member('b'))
      await see('all again', 'a b')
      expect([...troubles]).toEqual([])
      mechanism.stop()
    },
    120_000,
  )
})
