// The images, in place of those of Prometheus and of release 0.4. `npm run test:containers` runs this file.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { caCertificate } from '../support/certificates.ts'
import {
  buildImage,
  buildMsMax,
  engine,
  existingVolume,
  newVolume,
  revision,
  root,
  run,
  skipped,
} from '../support/containers/engine.ts'
import { until } from '../support/processes.ts'

const ready = 'Server is ready'
const lost = 'The data will be lost with this container'
const config = 'scrape_configs: [{job_name: mine, static_configs: [{targets: ["localhost:9090"]}]}]'
const alertmanagerConfig = 'route: {receiver: mine}\nreceivers: [{name: mine}]'

const sampleSeconds = Math.floor(Date.now() / 1000) - 86_400
/** A line of the shell that writes a block, as Prometheus would have left it. */
const writeBlock = (directory) =>
  `printf 'old 7 ${sampleSeconds}\\n# EOF\\n' >/tmp/old && promtool tsdb create-blocks-from openmetrics /tmp/old ${directory}`
const oldSample = (server) => server.output(`promtool query instant --time=${sampleSeconds} http://localhost:9090 old`)
const api = async (server, path) =>
  JSON.parse(await server.output(`wget -qO- http://localhost:9090/api/v1/${path}`)).data

async function serve(image, options) {
  const server = await run(image, options)
  await server.untilLogged(ready)
  return server
}

async function alertmanager(image, options) {
  const server = await run(image, options)
  await server.untilLogged('Listening on')
  await until('it is ready', () => server.output('wget -q --spider http://localhost:9093/-/ready'), 30_000, 300)
  return server
}

describe.skipIf(skipped !== '')(`images ${skipped}`, { timeout: 120_000 }, () => {
  const images = { promhive: '', prometheus: '', alertmanager: '', pushgateway: '' }
  beforeAll(async () => {
    images.promhive = await buildImage()
    for (const target of ['prometheus', 'alertmanager', 'pushgateway'] as const)
      images[target] = await buildImage(target)
  }, buildMsMax)

  it('runs a trial beside a server, and removes its directory', async () => {
    const server = await serve(images.promhive, {})
    await server.output(
      'promhive try http://localhost:9090 --web.listen-address=:9099 >/tmp/log 2>&1 & echo $! >/tmp/pid',
    )
    await until('it prints a report', () => server.output('grep "Next step" /tmp/log'), 60_000, 300)
    const [url] = /http:\/\/localhost:9099\/\w+/.exec(await server.output('grep Open /tmp/log'))
    const get = (path) => server.output(`wget -qO- ${url}/${path}`)
    expect(JSON.parse(await get('api/promhive/trial')).data).toMatchObject({ progress: '', problems: [] })
    expect(await get('trial')).toContain('data-trial')
    expect(await get('api/promhive/trial/migration.md')).toContain('# Migration')
    expect(await get('manual?page=web')).toContain('(manual/files/docs/images/web-query.png)')
    await server.output('ls -d /tmp/promhive-try-* && kill $(cat /tmp/pid)')
    await until('its directory is gone', () => server.output('! ls -d /tmp/promhive-try-*'), 30_000, 300)
  })

  describe('in place of prom/prometheus', () => {
    it('uses its configuration, volume and user, and passes the usual health checks', async () => {
      const volumes = { '/prometheus': await existingVolume(images.prometheus, 65534, writeBlock('.')) }
      const server = await serve(images.prometheus, { volumes, files: { '/etc/prometheus/prometheus.yml': config } })
      expect(await oldSample(server)).toContain('=> 7')
      expect((await api(server, 'status/config')).yaml).toContain('job_name: mine')
      expect((await api(server, 'status/buildinfo')).revision).toBe(revision)
      expect(await server.output('echo $(id -u):$(id -g) $PWD $HOME')).toBe('65534:65534 /prometheus /home')
      await server.output('wget --no-verbose --tries=1 --spider http://localhost:9090/-/healthy')
      await server.output('/bin/promtool check ready')
      await server.output('promtool check config /dev/stdin </etc/prometheus/prometheus.yml')
      expect((await server.exec('wget -q --spider http://localhost:9090/-/nothing')).exitCode).toBe(1)
      await server.output(
        '/bin/kill -HUP 1 && /bin/kill -SIGHUP 1 && /bin/kill -s SIGHUP 1 && ! /bin/kill -SIGHUP 99999',
      )
      await server.untilLogged('Completed loading of configuration file')
      expect(await server.log()).not.toContain(lost)
      expect(await server.stop()).toBe(0)
    })

    it('has the public authorities in a bundle, beside a mounted one', async () => {
      const server = await serve(images.prometheus, { files: { '/etc/ssl/certs/company.pem': caCertificate } })
      expect(
        Number(await server.output('grep -cx -e "-----BEGIN CERTIFICATE-----" /etc/ssl/certs/ca-certificates.crt')),
      ).toBeGreaterThan(100)
    })

    it.each([
      ['data/, where Prometheus writes if it gets flags', 'data'],
      ['the volume itself, where it writes without flags', '.'],
    ])('with flags but no --storage.tsdb.path, finds the data in %s', async (_, directory) => {
      const volumes = { '/prometheus': await existingVolume(images.prometheus, 65534, writeBlock(directory)) }
      const server = await serve(images.prometheus, { volumes, command: ['--web.enable-lifecycle'] })
      expect(await oldSample(server)).toContain('=> 7')
    })

    it('runs as in a restricted StatefulSet, with flags for files that the image lacks', async () => {
      const server = await serve(images.prometheus, {
        entrypoint: ['/bin/prometheus'],
        command: [
          '--config.file=/etc/config/prometheus.yml',
          '--storage.tsdb.path',
          '/prometheus/',
          '--web.console.libraries=/usr/share/prometheus/console_libraries',
          '--web.console.templates=/usr/share/prometheus/consoles',
          '--web.enable-lifecycle',
        ],
        user: 'nobody:nobody',
        volumes: { '/prometheus': await newVolume() },
        files: { '/etc/config/prometheus.yml': config },
        isRestricted: true,
      })
      await server.output('wget -q -O /dev/null --post-data= http://localhost:9090/-/reload')
      await server.output('test -d /prometheus/promhive')
    })
  })

  it('in place of prom/alertmanager, keeps silences when a flag is added', async () => {
    const options = {
      volumes: { '/alertmanager': await existingVolume(images.alertmanager, 65534, 'touch nflog') },
      files: { '/etc/alertmanager/alertmanager.yml': alertmanagerConfig },
    }
    const amtool = 'amtool --alertmanager.url=http://localhost:9093'
    const first = await alertmanager(images.alertmanager, options)
    const id = await first.output(`${amtool} silence add --comment=test a=b`)
    expect(await first.stop()).toBe(0)
    const second = await alertmanager(images.alertmanager, { ...options, command: ['--cluster.listen-address='] })
    expect(await second.output(`${amtool} silence query --quiet`)).toBe(id)
    expect(await second.output(`${amtool} config show`)).toContain('name: mine')
    expect(await second.log()).not.toContain(lost)
  })

  it('in place of prom/pushgateway, keeps pushed metrics in its working directory', async () => {
    const volumes = { '/pushgateway': await existingVolume(images.pushgateway, 65534, 'touch other') }
    const start = async () => {
      const server = await run(images.pushgateway, { volumes, command: ['--persistence.file=pushed'] })
      await server.untilLogged('Pushgateway is ready')
      return server
    }
    const first = await start()
    await first.output(
      `wget -qO- --header 'Content-Type: text/plain' --post-data 'done 3\n' http://localhost:9091/metrics/job/batch`,
    )
    expect(await first.stop()).toBe(0)
    const second = await start()
    expect(await second.output('wget -qO- localhost:9091/metrics')).toContain('done{instance="",job="batch"} 3')
    expect(await second.log()).not.toContain(lost)
  })

  describe('the default image', () => {
    it('uses a volume and an example configuration as release 0.4 did', async () => {
      const volumes = {
        '/data': await existingVolume(images.promhive, 1000, writeBlock('.')),
        '/prometheus': await newVolume(),
      }
      const server = await serve(images.promhive, { volumes, files: { '/promhive/examples/prometheus.yml': config } })
      expect(await oldSample(server)).toContain('=> 7')
      expect((await api(server, 'status/config')).yaml).toContain('job_name: mine')
      await server.output('node src/cli/promhive.js tool check ready && promhive tool check ready && amtool --version')
      expect(await server.log()).not.toContain(lost)
    })

    it.each([
      ['/data', ['--config.file=examples/prometheus.yml'], '/data/promhive'],
      ['/data', ['serve', '--agent', '--config.file=/etc/prometheus/prometheus.yml'], '/data/data-agent/promhive'],
      ['/prometheus', ['--log.level=info'], '/prometheus/data/promhive'],
      ['/promhive/data', ['serve'], '/promhive/data/promhive'],
    ])('keeps the data in a volume at %s with the arguments %j', async (path, command, expected) => {
      const volumes = { [path]: await existingVolume(images.promhive, 1000, 'touch other') }
      const server = await serve(images.promhive, {
        command,
        volumes,
        files: { '/etc/prometheus/prometheus.yml': config },
      })
      await server.output(`test -d ${expected}`)
      expect(await server.log()).not.toContain(lost)
      if (!command[0].startsWith('--config.file'))
        expect(await server.log()).toContain('config=/etc/prometheus/prometheus.yml')
    })

    it('names the image for a volume of prom/prometheus', async () => {
      const server = await run(images.promhive, {
        volumes: { '/prometheus': await existingVolume(images.promhive, 65534, 'mkdir wal') },
      })
      expect(await server.exitCode()).not.toBe(0)
      expect(await server.log()).toContain('--target prometheus')
    })

    it("runs the chart's Alertmanager with its arguments and restrictions", async () => {
      const resources = parseAllDocuments(readFileSync(join(root, 'examples/kubernetes/promhive.yaml'), 'utf8')).map(
        (one) => one.toJS(),
      )
      const pod = resources.find((one) => one?.kind === 'StatefulSet' && one.metadata.name.endsWith('alertmanager'))
        .spec.template.spec
      const server = await alertmanager(images.promhive, {
        command: pod.containers[0].args.filter((word) => !/^--(kubernetes|web\.access)\./.test(word)),
        user: `${pod.securityContext.runAsUser}:${pod.securityContext.runAsGroup}`,
        volumes: { '/data': await newVolume() },
        files: { '/etc/alertmanager/config/alertmanager.yml': alertmanagerConfig },
        isRestricted: true,
      })
      expect(await server.stop()).toBe(0)
    })
  })

  it.each([
    ['prometheus', undefined, 'an anonymous volume'],
    ['promhive', ['--storage.tsdb.path=/tmp/data'], "the container's own files"],
    ['alertmanager', undefined, 'an anonymous volume'],
    ['pushgateway', ['--persistence.file=pushed'], "the container's own files"],
  ])('%s with the arguments %j warns of data in %s', async (name, command, storage) => {
    const server = await run(images[name], { command })
    await server.untilLogged(lost)
    expect(await server.log()).toMatch(new RegExp(`${lost}.*${storage}`))
  })

  describe('SIGTERM during the start', () => {
    it('ends a server whose container has only just started', async () => {
      // 0 if the start was quicker than the engine
      expect([143, 0]).toContain(await (await run(images.promhive)).stop())
    })

    it.each(['promhive', 'node src/cli/promhive.js'])(
      'ends `%s` as process 1 while NATS does not respond',
      async (program) => {
        const nats = `node -e "net.createServer(() => console.log('connected')).listen(4222, () => fs.writeFileSync('/tmp/up', ''))"`
        const flags = '--storage.tsdb.path=/data --cluster.nats=nats://127.0.0.1:4222'
        const script = `${nats} & until [ -e /tmp/up ]; do sleep 0.1; done; exec ${program} ${flags}`
        const server = await run(images.promhive, { entrypoint: ['sh'], command: ['-c', script] })
        await server.untilLogged('connected')
        expect(await server.stop()).toBe(143)
      },
    )
  })

  it('have the labels of OCI', async () => {
    const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const { Config } = await (await engine()).container.dockerode.getImage(images.prometheus).inspect()
    expect(Config.Labels).toMatchObject({
      'org.opencontainers.image.version': version,
      'org.opencontainers.image.revision': revision,
    })
  })
})
