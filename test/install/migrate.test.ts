// `promhive migrate` and the way back, with systemd and Debian's Prometheus and Alertmanager. Alone: npm run
// test:debian -- migrate
import { readFileSync } from 'node:fs'
import { hashSync } from 'bcryptjs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { largest } from '../../src/core/base/extremes.ts'
import { soon, startSite, type Site } from './migration-site.ts'

const isSkipped = process.env['DEBIAN_MACHINES'] === undefined
const timeout = 600_000
const move = 'promhive migrate --yes'
const back = 'promhive migrate --back --yes'
const manual = readFileSync(new URL('../../docs/migration.md', import.meta.url), 'utf8')
const examples = Array.from(manual.matchAll(/^```sh\n([^`]*)\n```\n\n```text\n([^`]*)\n```/gm))

let site: Site

async function followManual(): Promise<void> {
  const [, commands, expected] = examples.shift()!
  // apt-get would read the answer
  const output = await site.shell(`umask 077; ${commands!.replace('.deb', '.deb </dev/null')}`, 'yes\n')
  for (const part of expected!.split('…')) expect(output).toContain(part)
  console.log(output)
}

/** Exactly these run, and would start with the machine. */
async function expectServices(...expected: string[]): Promise<void> {
  for (const question of ['is-active', 'is-enabled']) {
    const all = 'promhive prometheus prometheus-alertmanager alertmanager'
    const units = await site.shell(
      `for unit in ${all}; do if systemctl -q ${question} $unit 2>/dev/null; then echo $unit; fi; done`,
    )
    expect(units.trim().split('\n'), question).toEqual(expected)
  }
}

/** Returns a check that the server at the same address still has the samples that this one has. */
async function samplesSoFar(): Promise<() => Promise<void>> {
  const before = await site.upTimes()
  expect(before.length).toBeGreaterThan(0)
  return async () => {
    expect(await site.upTimes()).toEqual(expect.arrayContaining(before))
    expect(await site.upTimes('old')).toHaveLength(60)
  }
}

async function report(what: string): Promise<void> {
  const times = await site.upTimes()
  const gap = largest(times.slice(1).map((time, i) => time - times[i]!))
  console.log(
    `${what}: longest gap in up ${gap.toFixed(1)} s, scraped every 2 s; lasting alert sent: ${site.pagesOf('lasting').join(', ')}`,
  )
}

describe.skipIf(isSkipped)("Debian's packages (skipped unless run by npm run test:debian)", { timeout }, () => {
  const expectOldServices = (): Promise<void> => expectServices('prometheus', 'prometheus-alertmanager')
  const addSetting = (unit: string, line: string): Promise<string> =>
    site.shell(
      `cd /run/systemd/system; mkdir -p ${unit}.service.d; cat > ${unit}.service.d/test.conf; systemctl daemon-reload`,
      `[Service]\n${line}\n`,
    )
  const removeSettings = (): Promise<string> =>
    site.shell('rm /run/systemd/system/*/test.conf; systemctl daemon-reload')

  beforeAll(async () => {
    site = await startSite('packaged')
    site.write('/etc/default/prometheus', 'ARGS="--storage.tsdb.retention=1y"\n')
    site.write('/etc/default/prometheus-alertmanager', 'ARGS="--cluster.listen-address="\n')
    await site.shell('systemctl start prometheus prometheus-alertmanager')
    await site.outage('lasting')
    await site.silencedOutage('planned')
  }, timeout)
  afterAll(() => site.close())

  it('changes nothing before it may, or if it refuses', async () => {
    const { shell } = site
    const state = (): Promise<string> =>
      shell('systemctl show -p MainPID "prom*" | sort; find /etc/promhive /var/lib/promhive* -ls')
    const before = await state()

    expect(await shell('promhive migrate --dry-run')).toMatch(
      /Changes since Prometheus 2.42[^]*retention.time=1y[^]*dry run/,
    )
    await expect(shell('promhive migrate', 'no\n')).rejects.toThrow('Nothing was changed')
    await expect(shell(`runuser -u nobody -- ${move}`)).rejects.toThrow('with sudo')
    await expect(shell(back)).rejects.toThrow('no migration is on record')
    await expect(shell(`echo 'typo: 1' > copy.yml; ${move} --config.file=copy.yml`)).rejects.toThrow(
      /would not start[^]*copy.yml:1/,
    )
    await expect(shell(`mount -t tmpfs -o size=1m small /var/lib/promhive; ${move}`)).rejects.toThrow('has 1 MiB free')
    await shell('umount /var/lib/promhive')
    await addSetting('prometheus', 'ExecStartPre=/bin/true')
    await expect(shell(move)).rejects.toThrow('has ExecStartPre=')
    await removeSettings()

    expect(await state()).toBe(before)
  })

  it('pages for each outage and keeps all samples: trial, move, outage, back, outage', async () => {
    const { shell } = site
    const trial = /^promhive try .*/m.exec(manual)![0]
    await shell(`systemd-run --unit=trial ${trial} --web.listen-address=127.0.0.1:9099`)
    await site.untilTrialCompares()
    await shell('systemctl stop trial')

    const expectFirstPeriod = await samplesSoFar()
    const contents = (paths: string): Promise<string> =>
      shell(`find ${paths} -type f -printf '%u:%g %m ' -exec md5sum {} \\; | sort`)
    const lastingFiles = '/etc/prometheus /etc/default /var/lib/prometheus/metrics2/0*'
    const filesBefore = await contents(lastingFiles)
    await followManual()
    await expectServices('promhive')
    await expectFirstPeriod()
    await site.silencedOutage('also-planned')
    await site.outage('first')
    expect(await site.api('status/runtimeinfo')).toMatchObject({ storageRetention: '1y' })
    expect(await shell(`systemctl reload promhive; ${move}`)).toContain('already replaced')
    expect(await contents(lastingFiles)).toBe(filesBefore)
    expect(await shell('find /var/lib/prometheus -newer /etc/promhive/promhive.env')).toBe('')

    await expect(shell('systemctl restart prometheus-alertmanager')).rejects.toThrow('Assertion failed')
    expect(await shell('systemctl status prometheus || true')).toContain(
      'promhive.service has replaced prometheus.service',
    )
    // An upgrade of the old packages must still succeed
    await shell('apt-get install --reinstall prometheus prometheus-alertmanager </dev/null')
    await expectServices('promhive')

    const expectTwoPeriods = await samplesSoFar()
    await followManual()
    const returnSecond = Date.now() / 1000
    await expectOldServices()
    await site.outage('second')
    await expectTwoPeriods()
    expect((await site.upTimes()).at(-1)).toBeGreaterThan(returnSecond)
    const silenced = 'amtool alert query --silenced --alertmanager.url=http://127.0.0.1:9093'
    await soon(
      'both silences mute their alerts',
      async () => (await shell(silenced)).match(/suppressed/g)?.length === 2,
    )

    await report('Undisturbed')
    for (const part of ['lasting', 'first', 'second']) expect(site.pagesOf(part), part).toEqual(['firing'])
    for (const part of ['planned', 'also-planned']) expect(site.pagesOf(part), part).toEqual([])
  })

  it('continues after it was killed at each step', async () => {
    const expectEarlier = await samplesSoFar()
    for (const step of ['Copy the blocks', 'Stop', 'Copy the newest', 'Start', 'Compare', 'Make sure'])
      await site.killAt(move, `==> ${step}`)
    expect(await site.shell(move)).toMatch(/Continuing[^]*As before/)
    await expectServices('promhive')
    await expectEarlier()
    await site.outage('third')

    const expectAll = await samplesSoFar()
    for (const text of ['==> Stop', '==> Add', '==> Start', 'data and flags are in']) await site.killAt(back, text)
    await site.shell(back)
    await expectOldServices()
    await site.outage('fourth')
    await expectAll()

    await report('Killed at each step')
    expect(site.pagesOf('lasting')).toEqual(['firing'])
    expect(site.pagesOf('planned')).toEqual([])
  })

  it('copies again if the old services have run during an interruption, and goes back after --finish', async () => {
    await site.killAt(move, '==> Compare')
    await site.outage('interrupted')
    const expectThoseOfPromhive = await samplesSoFar()
    await site.shell('systemctl disable --now promhive; systemctl start prometheus prometheus-alertmanager')
    await site.outage('meanwhile')
    await site.silencedOutage('planned-meanwhile')
    const expectThoseOfPrometheus = await samplesSoFar()

    expect(await site.shell(move)).toMatch(/add Promhive's data[^]*As before/)
    await expectThoseOfPromhive()
    await expectThoseOfPrometheus()

    expect(await site.shell('promhive migrate --finish', 'yes\n')).toContain('is finished')
    expect(await site.shell('ls /var/lib/prometheus/metrics2')).not.toMatch(/^(0|wal)/m)
    await site.shell(back)
    await site.outage('finished')
    await expectThoseOfPromhive()
    await expectThoseOfPrometheus()
    expect(site.pagesOf('planned-meanwhile')).toEqual([])
  })

  it('goes back from an interrupted move', async () => {
    await site.killAt(move, '==> Copy the newest')
    await site.shell(back)
    await expectOldServices()
  })

  it('starts the old services again if Promhive does not start', async () => {
    const expectSamples = await samplesSoFar()
    await addSetting('promhive', 'MemoryDenyWriteExecute=true')
    await expect(site.shell(move)).rejects.toThrow(/Node cannot start[^]*The migration failed/)
    await removeSettings()
    await expectOldServices()
    await site.outage('fifth')
    await expectSamples()
  })

  it('starts the old services again if a rule could no longer fire', async () => {
    site.shop.usesDots = true
    await expect(site.shell(move)).rejects.toThrow(
      /A rule needs shop_broken, which job shop no longer has[^]*The migration failed/,
    )
    await expectOldServices()
    await site.outage('sixth')
  })

  it('moves with the remedy in a copy of the configuration', async () => {
    await site.shell(`cd /etc/prometheus; sed 's/^global: {/& metric_name_escaping_scheme: underscores,/' prometheus.yml > promhive.yml
      ${move} --config.file=promhive.yml`)
    await site.outage('seventh')
  })

  it('stays with Promhive if Prometheus would send no alerts', async () => {
    await expect(site.shell(`sed -i.kept /^alerting/d /etc/prometheus/prometheus.yml; ${back}`)).rejects.toThrow(
      /Put localhost:9093 back[^]*Promhive runs again/,
    )
    await site.shell('mv /etc/prometheus/prometheus.yml{.kept,}')
    await expectServices('promhive')
    await site.outage('eighth')
  })

  it("stays with Promhive if Prometheus' retention would delete samples", async () => {
    const { shell } = site
    const processId = (): Promise<string> => shell('systemctl show -p MainPID promhive')
    const before = await processId()
    const setRetention = (flag: string): void =>
      site.write('/etc/default/prometheus', `ARGS="--storage.tsdb.${flag}"\n`)

    setRetention('retention.time=1h')
    await expect(shell(back)).rejects.toThrow(/would delete the oldest[^]*of Prometheus is 1h[^]*--accept-losses/)
    expect(await shell(`${back} --accept-losses --dry-run`)).toContain('WARNING: Prometheus would delete the oldest')
    setRetention('retention.size=1KB')
    await expect(shell(back)).rejects.toThrow('retention.size of Prometheus')
    setRetention('retention=1y')
    expect(await shell(`${back} --dry-run`)).not.toContain('would delete')

    await expectServices('promhive')
    expect(await processId()).toBe(before)
  })

  it('goes back from a Promhive that has crashed and cannot start, and adds the samples once it can read them', async () => {
    const expectSamples = await samplesSoFar()
    await site.shell('echo ARGS=--typo > /etc/promhive/promhive.env; systemctl kill --signal=KILL promhive')
    await expect(site.shell(`chmod 0 /var/lib/promhive/promhive/log; ${back}`)).rejects.toThrow('run, but lack data')
    await expectOldServices()
    await site.outage('ninth')

    const timesOfPrometheus = await site.upTimes()
    await site.shell(`chmod 755 /var/lib/promhive/promhive/log; ${back}`)
    await expectSamples()
    expect(await site.upTimes()).toEqual(expect.arrayContaining(timesOfPrometheus))
    expect(site.pagesOf('planned')).toEqual([])
  })
})

describe.skipIf(isSkipped)(
  'units like those of the Ansible roles (skipped unless run by npm run test:debian)',
  { timeout },
  () => {
    const moveWithLogin = `${move} --http.config.file=client.yml`
    const unit = (name: string, flags: string): string => `[Service]
User=${name}
Environment=GOMAXPROCS=2 "REGION=far north"
WorkingDirectory=/mnt/data
ExecStart=/usr/local/bin/${name} ${flags}
ExecStartPre=mkdir -p /mnt/data/${name}
RuntimeDirectory=${name}
Restart=always
MemoryDenyWriteExecute=true
PrivateUsers=true
ProtectSystem=strict
ReadWritePaths=/mnt/data/${name} /var/log/prometheus
[Install]
WantedBy=multi-user.target
`

    beforeAll(async () => {
      site = await startSite('ansible')
      await site.shell('systemctl disable prometheus prometheus-alertmanager')
      const flags = [
        '--storage.tsdb.path prometheus --storage.tsdb.retention.time=30d --storage.tsdb.retention.size=0',
        '--web.listen-address=0.0.0.0:9090 --web.external-url= --web.config.file=/etc/prometheus/web.yml',
        String.raw`"--web.page-title=Kim's \"shop\" $$1 a\\.b" --enable-feature=expand-external-labels`,
      ]
      site.write('/etc/systemd/system/prometheus.service', unit('prometheus', flags.join(' \\\n')))
      site.write(
        '/etc/systemd/system/alertmanager.service',
        unit(
          'alertmanager',
          '--cluster.listen-address= --storage.path=/mnt/data/alertmanager --web.route-prefix=/ --web.external-url=http://ansible/alerts',
        ),
      )
      site.write('/etc/prometheus/web.yml', `basic_auth_users: { admin: '${hashSync('secret', 4)}' }\n`)
      site.write('/srv/client.yml', 'basic_auth: { username: admin, password: secret }\n')
      await site.shell(`useradd --system alertmanager
      cp /usr/bin/prometheus /usr/local/bin; cp /usr/bin/prometheus-alertmanager /usr/local/bin/alertmanager
      mv /var/lib/prometheus/metrics2 /mnt/data/prometheus
      install -d -m 700 -o alertmanager /mnt/data/alertmanager
      install -d -o prometheus /var/log/prometheus
      cd /etc/prometheus
      sed -i 's|site: test }|site: "\${REGION}" }, query_log_file: /var/log/prometheus/queries|' prometheus.yml
      sed -i 's|url:|http_config: { authorization: { credentials_file: token } }, &|' alertmanager.yml
      echo token > token; chown alertmanager: token alertmanager.yml; chmod 600 token alertmanager.yml
      systemctl enable --now prometheus alertmanager`)
      await site.outage('lasting')
    }, timeout)
    afterAll(() => site.close())

    it("refuses without the password, and if a receiver's secret would be unreadable", async () => {
      await expect(site.shell(move)).rejects.toThrow('client settings with --http.config.file')
      await expect(site.shell(moveWithLogin)).rejects.toThrow('cannot read /etc/prometheus/token')
      await site.shell('chmod g+r /etc/prometheus/token')
    })

    it('moves two users, the environment and data on another disk, and returns', async () => {
      // As when the SSH connection is lost
      expect(await site.killAt(moveWithLogin, '==> Stop', 'HUP')).toContain('Promhive runs at')
      await expectServices('promhive')
      await site.shell('promhive tool check service')
      expect(await site.api('status/flags')).toMatchObject({
        'storage.tsdb.path': '/mnt/data/promhive',
        'web.page-title': String.raw`Kim's "shop" $1 a\.b`,
      })
      await site.silencedOutage('planned')
      await site.outage('first')

      const expectSamples = await samplesSoFar()
      await site.shell(back)
      await expectServices('prometheus', 'alertmanager')
      await site.outage('second')
      await expectSamples()
      expect(await site.shell('stat -c %a /etc/prometheus/alertmanager.yml')).toBe('600\n')
      expect(site.pagesOf('lasting')).toEqual(['firing'])
      expect(site.pagesOf('planned')).toEqual([])
    })

    it('lets the old services start after the removal of the package, which warns', async () => {
      await site.shell(moveWithLogin)
      const removal = await site.shell('apt-get remove promhive')
      expect(removal).toContain('NOTHING MONITORS')
      await site.shell(/systemctl enable.*service/.exec(removal)![0])
      await site.outage('removed')

      await site.shell(`apt-get install ./promhive_*.deb; ${back}`)
      await expectServices('prometheus', 'alertmanager')
      await site.outage('reinstalled')
    })

    it('refuses to replace an Alertmanager that gets alerts by its old API', async () => {
      await site.shell(`curl -sSf http://127.0.0.1:9093/api/v1/alerts -d '[{"labels": {"part": "script"}}]'`)
      await expect(site.shell(moveWithLogin)).rejects.toThrow('has received alerts by /api/v1/')
    })

    it('can keep the Alertmanager and accept differences, also from the tarball', async () => {
      await site.shell(`apt-get purge promhive; userdel promhive; rm -r /var/lib/promhive
      tar -xzf promhive-*.tar.gz -C /opt; ln -s /opt/promhive-*/promhive /usr/bin`)
      site.shop.usesDots = true
      expect(await site.shell(`${moveWithLogin} --keep-alertmanager --accept-differences`)).toContain(
        'A rule needs shop_broken',
      )
      site.shop.usesDots = false
      await expectServices('promhive', 'alertmanager')
      await site.outage('third')

      await site.shell(`rm client.yml; ${back}`)
      await expectServices('prometheus', 'alertmanager')
    })
  },
)
