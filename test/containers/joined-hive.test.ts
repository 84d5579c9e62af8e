// Three containers of the image form a hive that runs NATS itself, with the command of docs/hive.md.
import { expect, it, onTestFinished } from 'vitest'
import { newSecret } from '../../cluster/nats/managed/secret.ts'
import { buildImage, buildMsMax, newVolume, run, skipped, testcontainers } from '../support/containers/engine.ts'

const config = `global: { scrape_interval: 5s }
scrape_configs: [{ job_name: promhive, static_configs: [{ targets: ['first:9090', 'second:9090', 'third:9090'] }] }]
`
const command = [
  'serve',
  '--storage.tsdb.path=/data',
  '--config.file=/config/prometheus.yml',
  '--cluster.secret-file=/config/secret',
]

const eventually = (read: () => Promise<string>) => expect.poll(read, { timeout: 300_000, interval: 3_000 })

it.skipIf(skipped !== '')(
  `three containers form a hive that survives the first ${skipped}`,
  { timeout: buildMsMax + 600_000 },
  async () => {
    const image = await buildImage()
    const network = await new (await testcontainers()).Network().start()
    onTestFinished(async () => void (await network.stop()))

    const files = { '/config/prometheus.yml': config, '/config/secret': `${newSecret()}\n` }
    const start = async (name: string, flag: string) =>
      run(image, {
        command: [...command, flag],
        files,
        volumes: { '/data': await newVolume() },
        host: { name, network: network.getName() },
      })

    const startMs = Date.now()
    const first = await start('first', '--cluster.init')
    await start('second', '--cluster.join=first')
    const third = await start('third', '--cluster.join=first')
    await eventually(() => third.output('promhive cluster status')).toContain('loss of any one machine: yes')
    console.log(`The hive was complete after ${Math.round((Date.now() - startMs) / 1000)} s`)

    const query = (text: string) => third.output(`promtool query instant http://localhost:9090 '${text}'`)
    await eventually(() => query('sum(up{job="promhive"})')).toContain('=> 3 @')

    expect(await first.stop()).toBe(0)
    await eventually(() => query('up == 0')).toContain('instance="first:9090"')
    expect(await query('sum(max_over_time(up{job="promhive"}[1h]))')).toContain('=> 3 @')
  },
)
