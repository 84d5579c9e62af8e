// Follows docs/hive.md on three Debian machines.
import { readFileSync } from 'node:fs'
import { afterAll, describe, expect, it } from 'vitest'
import { until } from '../support/processes.ts'
import { bootMachine } from './debian-machine.ts'

const page = readFileSync(new URL('../../docs/hive.md', import.meta.url), 'utf8')
const [invite, join, pull, drain] = page.matchAll(/^```sh\n([^]*?)\n```\n(?:\n```text\n([^]*?)\n```)?/gm)
const [installCommand, joinCommand] = join[1].split('\n')

/** Runs a block of the page, with the strict umask of a hardened machine. */
async function follow([, commands, expected = '']: string[], machine, input = ''): Promise<string> {
  const output = await machine.shell(`umask 077; ${commands}`, input)
  for (const part of expected.split('…')) expect(output).toContain(part)
  return output
}

const get = async (machine, address: string) =>
  JSON.parse(await machine.shell(`curl -sSf --user admin:password '127.0.0.1:${address}'`))
const query = async (machine, text: string) =>
  (await get(machine, `9090/api/v1/query?query=${encodeURIComponent(text)}&partial_response=true`)).data.result
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 120_000, interval: 2_000 })
const instances = (machine, text: string) =>
  eventually(async () => (await query(machine, text)).map(({ metric }) => metric.instance).sort())
const filesOf = (machine) => machine.shell('find /etc/promhive -type f -exec md5sum {} + | sort')

const isSkipped = process.env['DEBIAN_MACHINES'] === undefined

describe.skipIf(isSkipped)(
  'a hive of services (skipped unless run by npm run test:debian)',
  { timeout: 900_000 },
  () => {
    let first, second, third
    let secret = ''
    let history = { query: '', result: [] }

    afterAll(() => Promise.all([first, second, third].map((machine) => machine?.powerOff())))

    it('leaves the service as it was if the invitation fails', async () => {
      first = await bootMachine('first')
      await first.shell('apt-get install ./promhive_*.deb prometheus-node-exporter')
      await first.shell(
        'promhive init --service --yes --no-notifications --blackbox=127.0.0.1:9115 --interval=5s --password-file=/dev/stdin <<<password',
      )
      await first.shell('apt-get install prometheus-blackbox-exporter; promhive add --force http://first:9100/')
      await instances(first, 'up offset 5s == 1').toHaveLength(4)
      await first.shell('promhive amtool silence add A -c planned')
      const text = `up[1h] @ ${Math.floor(Date.now() / 1000) - 10}`
      history = { query: text, result: await query(first, text) }

      const before = await filesOf(first)
      await first.shell('touch /var/lib/promhive/cluster')
      await expect(first.shell(invite[1])).rejects.toThrow('started again as a single server')
      await first.shell('rm /var/lib/promhive/cluster')
      expect(await filesOf(first)).toBe(before)
      await eventually(() => query(first, history.query)).toEqual(history.result)
    })

    it('makes the service the first node', async () => {
      secret = /[\da-f]{64}/.exec(await follow(invite, first))![0]
      expect(await follow(invite, first)).toContain(secret)
      expect(await first.shell('journalctl --unit promhive; cat /etc/promhive/promhive.env')).not.toContain(secret)
    })

    it('refuses a machine in one sentence, and writes nothing', async () => {
      second = await bootMachine('second')
      await second.shell('apt-get install ./promhive_*.deb')
      await instances(first, 'up == 1 and time() - timestamp(up) < 10').toHaveLength(4)

      await expect(second.shell(joinCommand, 'f'.repeat(64))).rejects.toThrow('has another secret')
      await expect(second.shell(`${joinCommand} --cluster.name=first`, secret)).rejects.toThrow(
        'already has a node first',
      )
      await expect(second.shell(`${joinCommand} --cluster.address=second:8000`, secret)).rejects.toThrow(
        'open TCP port 8000, 8001, 8002',
      )
      await expect(second.shell(joinCommand, secret)).rejects.toThrow('has no prober at 127.0.0.1:9115')
      expect(await filesOf(second)).toBe('')
    })

    it('joins two machines, each of which monitors itself', async () => {
      await second.shell(`${installCommand} prometheus-blackbox-exporter`)
      expect(await second.shell(joinCommand, `${secret}\nyes\n`)).toContain('NATS runs on first.')
      third = await bootMachine('third')
      await third.shell(`${installCommand} prometheus-blackbox-exporter`)
      console.log(await follow(join.with(1, joinCommand), third, `${secret}\nyes\n`))
      expect(await third.shell(joinCommand)).toContain('third has joined')
      await eventually(() => third.shell('promhive cluster status')).toContain(/^hive promhive, .*/m.exec(page)![0])

      await instances(third, 'up{job="promhive"} == 1').toEqual(['first:9090', 'second:9090', 'third:9090'])
      for (const name of ['first', 'second', 'third'])
        await instances(third, `last_over_time(node_uname_info{nodename="${name}"}[1h])`).toEqual([`${name}:9100`])
      expect(await get(third, '9093/api/v2/silences')).toHaveLength(1)
      expect(await third.shell('stat -c "%a %G" /etc/promhive/{cluster.secret,web.yml}')).toBe(
        '640 promhive\n640 promhive\n',
      )
    })

    it('shares added and removed targets', async () => {
      await second.shell('promhive add http://third:9100/')
      await third.shell('promhive remove http://first:9100/')
      for (const machine of [first, second, third])
        await eventually(() => machine.shell('cat /etc/promhive/targets/sites/*.yml')).toBe(
          '- targets: ["http://third:9100"]\n',
        )
      await instances(first, 'probe_success{instance=~".*third.*"} == 1').toHaveLength(1)

      await second.shell('promhive add tcp://first:9100')
      await eventually(() => third.shell('promhive list')).toContain('tcp://first:9100')
      await third.shell('promhive remove tcp://first:9100')
      await eventually(() => second.shell('promhive list')).not.toContain('tcp://first:9100')
    })

    it('pulls other changes, unless they are invalid', async () => {
      const write = (expr: string) =>
        first.shell(`echo "groups: [{name: a, rules: [{record: a, expr: ${expr}}]}]" > /etc/promhive/rules/a.yml`)
      const before = await filesOf(second)
      await write('up ==')
      await expect(second.shell(pull[1], 'yes')).rejects.toThrow(/a.yml:1[^]*old files are back/)
      expect(await filesOf(second)).toBe(before)

      await write('up')
      await first.shell('echo "# a note" >> /etc/promhive/prometheus.yml; systemctl reload promhive')
      await first.shell('echo "  new_module: { prober: tcp }" >> /etc/promhive/blackbox.yml')
      await instances(third, 'ALERTS{alertname="HiveConfigurationsDiffer"}').toHaveLength(1)
      for (const machine of [second, third])
        expect(await follow(pull, machine, 'yes')).toMatch(/\+# a note\nNew: rules\/a.yml[^]*Reloaded/)
      await eventually(() => third.shell('curl -sSf 127.0.0.1:9115/config')).toContain('new_module')
      await instances(third, 'ALERTS{alertname=~"Hive.*"}').toEqual([])
      expect((await get(third, '9090/api/v1/cluster')).data.warnings).toEqual([])
    })

    it('keeps its data through an upgrade of the package, and the death of the first machine', async () => {
      await third.shell('dpkg --install promhive_*.deb')
      await until(
        'the node is back',
        async () => (await get(third, '9090/api/v1/cluster')).data.machineLoss.survives === 'yes',
        180_000,
        2_000,
      )

      await first.powerOff()
      await instances(third, 'ALERTS{alertname="HiveNodeDown", member="first"}').toHaveLength(1)
      expect(await follow(drain, second)).toContain('NATS runs on second\n')
      expect(await query(third, history.query)).toEqual(history.result)
      expect(await third.shell(invite[1])).toContain('join third')
    })

    it('takes back a machine that has lost its data, and its NATS server with it', async () => {
      await second.shell('systemctl stop promhive; rm -r /var/lib/promhive/*')
      await third.shell('promhive cluster drain --dead second')

      expect(await second.shell('promhive join third')).toContain('NATS runs on third.')
      expect(await query(second, history.query)).toEqual(history.result)
    })

    it('takes back a drained machine whose service still runs', async () => {
      await third.shell('promhive cluster drain second')
      expect(await second.shell('promhive join third')).toContain('Nodes: third, second.')
    })

    it('does not hand out a new secret before the service uses it', async () => {
      await third.shell(`echo ${'f'.repeat(64)} > /etc/promhive/cluster.secret`)
      await expect(third.shell(invite[1])).rejects.toThrow('runs with another secret')
    })
  },
)
