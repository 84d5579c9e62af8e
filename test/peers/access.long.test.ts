// LONG=1: the example of docs/reference/access.md, with a real Prometheus as the team's agent, and the tools as its
// clients.
// PROMETHEUS names the program. It must be version 3, because Debian's build of 2.42 does not send the `headers` of
// `remote_write`.
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { shapes, startGuarded } from '../support/access/guarded.ts'
import { Exporter } from '../support/exporter.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, root } from '../support/server.ts'
import { isVersion3 } from '../twin/reference.ts'

const example = readFileSync(join(root, 'docs/reference/access.md'), 'utf8')
  .split('## A complete example')[1]
  .split('\n## ')[0]
const [accessFile, agentFile] = Array.from(example.matchAll(/```yaml\n([^]*?)```/g), ([, text]) => parse(text))
const promhive = (...args) => promisify(execFile)(node, [program, ...args])

describe.skipIf(!process.env.LONG || !isVersion3).each(shapes)('%s, with Prometheus 3', (_, count) => {
  it('takes the samples of a real Prometheus, and shows them to its team', { timeout: 400_000 }, async () => {
    const directory = temporaryDirectory()
    onTestFinished(directory.remove)
    const file = (name, text) => (writeFileSync(join(directory.path, name), text), join(directory.path, name))
    const tokens = []
    const clientOf = {}
    for (const { name } of accessFile.tokens) {
      const { stdout, stderr } = await promhive('tool', 'token', name)
      tokens.push(...parse(stderr.trim().split('\n').at(-1)))
      const credentials = { authorization: { credentials_file: file(`${name}.token`, stdout) } }
      clientOf[name] = `--http.config.file=${file(`${name}.yml`, JSON.stringify(credentials))}`
    }
    const access = { ...accessFile, tokens, oidc: { ...accessFile.oidc, issuer: 'http://127.0.0.1:1' } }
    const guarded = await startGuarded({ access, nodes: count, files: { 'oidc-secret': 'secret' } })
    onTestFinished(() => guarded.stop())
    const { server, alertmanager } = guarded.nodes.at(-1)

    const exporter = await Exporter.text(() => 'orders 7\n')
    onTestFinished(() => exporter.stop())
    const [remote] = agentFile.remote_write
    const config = {
      scrape_configs: [{ job_name: 'app', scrape_interval: '1s', static_configs: [{ targets: [exporter.address] }] }],
      remote_write: [
        {
          ...remote,
          url: guarded.nodes[0].server + new URL(remote.url).pathname,
          queue_config: { batch_send_deadline: '100ms' },
        },
      ],
    }
    const agent = new Process(process.env.PROMETHEUS ?? 'prometheus', [
      `--config.file=${file('prometheus.yml', JSON.stringify(config))}`,
      `--storage.tsdb.path=${directory.path}/data`,
      `--web.listen-address=127.0.0.1:${await freePort()}`,
    ])
    onTestFinished(() => agent.stop('SIGKILL'))
    const headers = {
      Authorization: `Bearer ${readFileSync(join(directory.path, 'shop-grafana.token'), 'utf8').trim()}`,
    }
    const hasOrders = async () => {
      expect(await (await fetch(`${server}/api/v1/query?query=orders`, { headers })).text(), agent.log).toContain('"7"')
      return true
    }
    await until('the samples arrive', hasOrders, 120_000, 500)

    const { stdout } = await promhive('tool', 'query', clientOf['shop-grafana'], 'instant', server, 'orders')
    expect(stdout).toMatch(/^orders\{.*tenant_id="shop"\} => 7/)
    await expect(promhive('tool', 'query', clientOf['shop-agent'], 'instant', server, 'orders')).rejects.toThrow(
      'does not have the right "read"',
    )
    const amtool = (...args) =>
      promhive('amtool', `--alertmanager.url=${alertmanager}`, clientOf['shop-grafana'], ...args)
    await amtool('silence', 'add', '--author=somebody', '--comment=test', 'alertname=Down')
    expect(JSON.parse((await amtool('silence', 'query', '-o', 'json')).stdout)).toMatchObject([
      { createdBy: 'shop-grafana' },
    ])
    if (count > 1) {
      expect((await promhive('cluster', `--url=${server}`, clientOf['self'], 'status')).stdout).toContain('n1')
      await expect(promhive('cluster', `--url=${server}`, clientOf['self'], 'rebalance')).rejects.toThrow(
        'does not have the right "admin"',
      )
    }
  })
})
