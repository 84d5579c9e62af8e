// A hive publishes its status page to a real S3 service, from which anybody can read it.
import { expect, it, onTestFinished } from 'vitest'
import { administer, minioMissing, startMinio } from '../support/buckets/minio.ts'
import { Exporter } from '../support/exporter.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { ServerHome } from '../support/server.ts'

const eventually = (read) => expect.poll(read, { timeout: 120_000, interval: 1_000 })

async function publicBucket() {
  const minio = await startMinio()
  onTestFinished(() => minio.close())
  await administer(minio, 'PUT', '/status')
  const Statement = [{ Effect: 'Allow', Principal: '*', Action: ['s3:GetObject'], Resource: ['arn:aws:s3:::status/*'] }]
  await administer(minio, 'PUT', '/status?policy=', JSON.stringify({ Version: '2012-10-17', Statement }))
  const { endpoint, key: access_key, secret: secret_key } = minio
  return {
    minio,
    configOf: (bucket, prefix = '') =>
      JSON.stringify({ type: 'S3', prefix, config: { bucket, endpoint, insecure: true, access_key, secret_key } }),
    get: (name) => fetch(`http://${endpoint}/status/${name}`),
    keys: async () =>
      Array.from((await administer(minio, 'GET', '/status')).matchAll(/<Key>([^<]*)/g), ([, key]) => key),
  }
}

async function change({ url }, path, form) {
  const response = await fetch(`${url}/api/promhive/status_page/${path}`, {
    method: 'POST',
    body: new URLSearchParams(form),
  })
  return (await response.json()).error ?? 'done'
}

it.skipIf(minioMissing)(
  'the bucket gets browser headers, and is never that of the samples',
  { timeout: 180_000 },
  async () => {
    const { minio, configOf, get, keys } = await publicBucket()
    const home = new ServerHome({
      config: 'global: { external_labels: { site: a } }',
      flags: ['--web.enable-admin-api'],
    })
    const server = await home.start(`--objstore.config=${configOf('blocks')}`)
    onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))

    home.write('status-page-bucket.yml', configOf('blocks', 'public'))
    expect(await change(server, 'destinations', { bucket: 'true' })).toContain("has the server's samples")
    home.write('status-page-bucket.yml', `\ufeff${configOf('status')}\r\n`)
    expect(await change(server, 'destinations', { bucket: 'true' })).toBe('done')

    const types = { 'index.html': 'text/html; charset=utf-8', 'status.json': 'application/json' }
    for (const [name, type] of Object.entries(types))
      await eventually(async () => Object.fromEntries((await get(name)).headers)).toMatchObject({
        'content-type': type,
        'cache-control': 'public, max-age=15, must-revalidate',
      })

    await administer(minio, 'PUT', '/status/404.html', 'theirs')
    expect(await change(server, 'destinations', { bucket: '' })).toBe('done')
    await eventually(keys).toEqual(['404.html'])

    // A bucket that has gone is a visible failure
    await administer(minio, 'DELETE', '/status/404.html')
    expect(await change(server, 'destinations', { bucket: 'true' })).toBe('done')
    for (const key of await keys()) await administer(minio, 'DELETE', `/status/${key}`)
    await administer(minio, 'DELETE', '/status')
    await change(server, 'settings', { title: 'Shop' })
    await eventually(async () => JSON.stringify(await server.api('notifications'))).toContain('cannot be published')
    expect(await (await fetch(`${server.url}/metrics`)).text()).toContain('promhive_status_page_failing_destinations 1')
    await administer(minio, 'PUT', '/status')
    await eventually(keys).toContain('index.html')
    await eventually(async () => JSON.stringify(await server.api('notifications'))).not.toContain('cannot be published')
  },
)

it.skipIf(minioMissing + natsMissing)(
  'in a hive, another node takes the bucket over',
  { timeout: 400_000 },
  async () => {
    const { configOf, get } = await publicBucket()
    const exporter = await Exporter.text(() => 'orders_total 1\n')
    onTestFinished(() => exporter.stop())
    const hive = new ManagedHive({
      config: `{ global: { scrape_interval: 2s }, scrape_configs: [{ job_name: shop, static_configs: [{ targets: ['${exporter.address}'] }] }] }`,
      files: { 'status-page-bucket.yml': configOf('status') },
    })
    const a = await hive.start('a', '--cluster.init')
    const b = await hive.start('b', hive.joinFlag('a'))
    const c = await hive.start('c', hive.joinFlag('a'))
    await hive.settled('a', 'b', 'c')
    const published = async () => (await get('status.json')).json().catch(() => null)

    expect(await change(b, 'services', { name: 'Shop', target: exporter.address })).toBe('done')
    expect(await change(c, 'destinations', { bucket: 'true' })).toBe('done')
    await eventually(published).toMatchObject({ services: [{ state: 'up', availability: { percent: 100 } }] })
    expect((await (await fetch(`${a.url}/api/promhive/status_page`)).json()).data.publications).toHaveLength(3)

    await hive.kill('a')
    expect(await change(c, 'notes', { text: 'One server has failed.' })).toBe('done')
    await eventually(published).toMatchObject({ notes: [{ updates: [{ text: 'One server has failed.' }] }] })

    // A node that returns must not publish what it knew before
    expect(await change(b, 'destinations', { bucket: '' })).toBe('done')
    expect((await (await fetch(`${b.url}/api/promhive/status_page`)).json()).data.publications).toEqual([])
    await eventually(published).toBeNull()
    const returned = await hive.start('a')
    await eventually(
      async () => (await (await fetch(`${returned.url}/api/promhive/status_page`)).json()).data.publications,
    ).toEqual([])
    expect(await published()).toBeNull()
  },
)
