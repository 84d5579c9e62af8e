// Environment variables of the service, on a Debian machine with systemd: `npm run test:debian -- variables`.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { until } from '../support/processes.ts'
import { bootMachine } from './debian-machine.ts'

describe.skipIf(!process.env['DEBIAN_ROOT'])(
  'variables of the service (skipped unless run by npm run test:debian)',
  { timeout: 300_000 },
  () => {
    let machine
    let pager
    const paths = []
    const shell = (commands, input = '') => machine.shell(`cd /etc/promhive; ${commands}`, input)
    const check = () => shell('promhive tool check service')
    const restart = async () => {
      await shell('systemctl restart promhive')
      await until('the service has started', () => shell('ls /run/promhive/reload.sock'), 90_000, 500)
    }
    const expectFailedReload = async (pattern) => {
      await expect(shell('systemctl reload promhive')).rejects.toThrow('Job for promhive.service failed')
      await expect.poll(() => shell('journalctl --unit promhive --lines 12'), { timeout: 10_000 }).toMatch(pattern)
    }

    beforeAll(async () => {
      pager = await Exporter.start((request, response) => {
        paths.push(request.url)
        response.end()
      })
      machine = await bootMachine('monitor')
      await machine.shell('apt-get install ./promhive_*.deb')
      await machine.shell(
        `echo long-enough-password > password; promhive init --service --password-file=password --yes --no-test --webhook=http://${pager.address}/first`,
      )
      await shell(`sed -i 's/^ARGS="/&--config.expand-env /' promhive.env; echo INTERVAL=15s >> promhive.env`)
      await shell('cat > prometheus.yml', 'scrape_configs:\n  - job_name: a\n    scrape_interval: ${env:INTERVAL}\n')
      await restart()
    }, 300_000)
    afterAll(() => Promise.all([machine?.powerOff(), pager?.stop()]))

    it('fails a reload that needs a new variable, and warns of a public secret', async () => {
      await shell('echo KEY=hunter2 >> promhive.env')
      await shell(`sed -i 's|url_file: .*|url: http://${pager.address}/\${env:KEY}|' alertmanager.yml`)
      await expectFailedReload(/KEY is not set[^]*restart the server/)
      expect(await check()).toMatch(/every user can read KEY in[^]*current value of KEY,/)
    })

    it('gives a private variable to the server and to a test notification', async () => {
      await shell('sed -i /^KEY=/d promhive.env; echo KEY=hunter2 >> variables.env')
      await expect(shell('runuser -u nobody -- cat variables.env')).rejects.toThrow('Permission denied')
      await restart()
      await shell('systemctl reload promhive')
      expect(await check()).not.toContain('WARNING')

      await shell(
        'promhive amtool receiver test team --config.file=alertmanager.yml; promhive tool check config prometheus.yml',
      )
      expect(paths).toContain('/hunter2')
    })

    it('fails a reload after a variable has changed', async () => {
      await shell('echo KEY=hunter3 > variables.env')
      await expectFailedReload(/current value of KEY,.*systemctl restart/)
    })

    it("checks with the variables of a drop-in, but not with the caller's", async () => {
      await expect(shell(': > variables.env; KEY=a promhive tool check service')).rejects.toThrow('KEY is not set')
      await shell(
        'cd /etc/systemd/system; mkdir promhive.service.d; cat > promhive.service.d/key.conf; systemctl daemon-reload',
        '[Service]\nEnvironment="KEY=hunter$ 4"\n',
      )
      await restart()
      expect(await check()).not.toContain('WARNING')
    })

    it('starts with the last valid variables, and logs no secret', async () => {
      await shell(
        'echo INTERVAL=30 >> promhive.env; rm -r /etc/systemd/system/promhive.service.d; systemctl daemon-reload',
      )
      await restart()
      expect(await shell('curl -su admin:long-enough-password 127.0.0.1:9090/api/v1/status/config')).toContain(
        'scrape_interval: 15s',
      )
      await expectFailedReload(/scrape_interval[^]*KEY is not set/)
      expect(await shell('journalctl --unit promhive')).not.toContain('hunter')
    })

    it('refuses a comment that systemd would append to a value', async () => {
      await shell('cat > variables.env', 'INTERVAL=15s\nKEY="a" # note\n')
      await expect(check()).rejects.toThrow('FAILED: /etc/promhive/variables.env:2: KEY')
    })
  },
)
