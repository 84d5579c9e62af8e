// A Debian machine that monitors a shop, with the shop's exporter and a pager beside it, for the tests of
// `promhive migrate`.
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { until } from '../support/processes.ts'
import { bootMachine } from './debian-machine.ts'

type Page = Readonly<{ status: string; commonLabels: Readonly<{ part: string; alertname: string; member?: string }> }>
type Matrix = { result: { values: [number, string][] }[] }
export type Site = Awaited<ReturnType<typeof startSite>>

export const soon = <T>(what: string, check: () => Promise<T> | T): Promise<NonNullable<T>> =>
  until(what, check, 120_000, 500)

const files = {
  'prometheus.yml': `global: { scrape_interval: 2s, evaluation_interval: 2s, external_labels: { site: test } }
alerting: { alertmanagers: [{ static_configs: [{ targets: ['localhost:9093'] }] }] }
rule_files: [rules.yml]
scrape_configs:
  - { job_name: shop, static_configs: [{ targets: ['shop:8000'] }] }
  - { job_name: prometheus, static_configs: [{ targets: ['localhost:9090'] }] }
`,
  'rules.yml': 'groups: [{ name: shop, rules: [{ alert: Broken, expr: shop_broken == 1, for: 4s }] }]\n',
  'alertmanager.yml': `route: { receiver: pager, group_by: [part], group_wait: 1s, group_interval: 2s }
receivers: [{ name: pager, webhook_configs: [{ url: 'http://chat:8000/page' }] }]
`,
}

/**
 * Debian's packages are installed and stopped. Their data directory has a block from four hours ago.
 * @param packages the directory on the machine that has Promhive's package.
 */
export async function startSite(name: string, configuration: Record<string, string> = files, packages = '.') {
  const shop = { brokenParts: new Set(['lasting']), usesDots: false }
  const pages: Page[] = []
  const server = createServer((request, response) => {
    if (request.method === 'POST')
      return void json(request).then((page) => response.end(String(pages.push(page as Page))))
    // Like client libraries, it replaces dots unless the scraper allows them
    const start = shop.usesDots && request.headers.accept?.includes('allow-utf-8') ? '{"shop.broken",' : 'shop_broken{'
    response.setHeader('content-type', 'text/plain; version=0.0.4')
    response.end(Array.from(shop.brokenParts, (part) => `${start}part="${part}"} 1\n`).join(''))
  }).listen(8000, '192.0.2.1')

  const machine = await bootMachine(name)
  const shell: (commands: string, input?: string) => Promise<string> = machine.shell
  const write = (path: string, text: string): void => writeFileSync(machine.path(path), text)
  await shell(
    `apt-get install prometheus prometheus-alertmanager ${packages}/promhive_*.deb; systemctl stop prometheus prometheus-alertmanager`,
  )
  for (const [file, text] of Object.entries(configuration)) write(`/etc/prometheus/${file}`, text)

  const firstSecond = Math.floor(Date.now() / 1000) - 4 * 3600 - 300
  const oldSamples = Array.from({ length: 60 }, (_, minute) => `up{job="old"} 1 ${firstSecond + 60 * minute}\n`)
  write('/srv/old.txt', `${oldSamples.join('')}# EOF\n`)
  await shell(
    'runuser -u prometheus -- promtool tsdb create-blocks-from openmetrics old.txt /var/lib/prometheus/metrics2',
  )
  await shell('systemctl reset-failed')

  const api = async <T>(path: string): Promise<T> =>
    (JSON.parse(await shell(`curl -sSf --user admin:secret 'http://127.0.0.1:9090/api/v1/${path}'`)) as { data: T })
      .data
  const pagesOf = (part: string): string[] =>
    pages.filter(({ commonLabels }) => commonLabels.part === part).map(({ status }) => status)

  return {
    machine,
    shop,
    pages,
    shell,
    write,
    api,
    pagesOf,

    /** The times of all samples of a job's `up`, in seconds. */
    async upTimes(job = 'shop'): Promise<number[]> {
      const { result } = await api<Matrix>(`query?query=${encodeURIComponent(`up{job="${job}"}[1d]`)}`)
      return result.flatMap(({ values }) => values.map(([time]) => time))
    },

    async outage(part: string): Promise<void> {
      shop.brokenParts.add(part)
      await soon(`the page for ${part}`, () => pagesOf(part).length > 0)
    },

    async silencedOutage(part: string): Promise<void> {
      await shell(`amtool silence add part=${part} -a Kim -c planned --alertmanager.url=http://127.0.0.1:9093`)
      shop.brokenParts.add(part)
    },

    /** The trial must run as the unit `trial`, on port 9099. */
    async untilTrialCompares(): Promise<void> {
      const printedUrl = `journalctl -u trial | grep -om1 'http://127.0.0.1:9099/[0-9a-f]*'`
      await soon('the trial compares', async () =>
        (await shell(`curl -sf "$(${printedUrl})/api/promhive/trial"`)).includes('"equal"'),
      )
    },

    /** Runs a command, and kills it when it prints this text. Fails if it never does. */
    killAt: (command: string, text: string, signal = 'KILL'): Promise<string> =>
      shell(`exec 3< <(exec ${command}); pid=$!
        while read -r line <&3; do
          echo "$line"
          if [[ $line = *'${text}'* ]]; then kill -${signal} $pid; cat <&3; exit; fi
        done
        exit 1`),

    async close(): Promise<void> {
      await machine.powerOff()
      server.close().closeAllConnections()
    },
  }
}
