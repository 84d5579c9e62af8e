// `promhive migrate`, `--back` and `--finish` on a fake machine. test/install/migrate.test.ts has the real systemd.
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { readMeta } from '../../../src/storage/tsdb/block/meta.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { enterPhase, readMigration } from '../../../src/cli/migrate/plan.ts'
import { checkSpaceForMove } from '../../../src/cli/migrate/space.ts'
import { readableMetas } from '../../../src/storage/offline/export/block-sources.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { migrationReminder } from '../../../src/server/prometheus/migration-reminder.ts'
import { smallWorld } from '../../../src/simulation/small-storage.ts'
import { killWhen } from '../../support/host/machine.ts'
import {
  monitoredMachine,
  oldUnits,
  openPromhive,
  type MonitoredMachine,
} from '../../support/host/monitored-machine.ts'
import { ownAccount } from '../../support/host/systemd.ts'
import { isLong, variants } from '../../support/long-tests.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'
import { makeDense } from '../../support/tsdb/dense-directory.ts'

const promhive = ['promhive.service']
const back = { back: true } as const
const finish = { finish: true, yes: true } as const
const withFree = (gibibytes: number) => ({ freeBytes: gibibytes * 2 ** 30, totalBytes: 100 * 2 ** 30 })

/** Exactly these run, would start with the machine, and have all samples and silences. */
async function expectServices({ systemd, stored, written }: MonitoredMachine, units: string[], note = '') {
  expect({ running: systemd.running, enabled: systemd.enabled }, note).toEqual({ running: units, enabled: units })
  expect(await stored(), note).toEqual(written)
}

async function movedMachine(): Promise<MonitoredMachine> {
  const machine = await monitoredMachine()
  await machine.migrate()
  await machine.monitor()
  return machine
}

/** What an operator can do to get the old services back without the command. */
async function runOldServices({ systemd, monitor }: MonitoredMachine): Promise<void> {
  await systemd.stop('promhive.service')
  await systemd.setEnabled(promhive, false)
  await systemd.start(oldUnits)
  await monitor()
}

const blockingFiles = ({ root }: MonitoredMachine): string[] => globSync(`${root}/etc/systemd/system/*/promhive.conf`)

describe('the move and the way back', () => {
  it('blocks the old units until the way back', async () => {
    const machine = await movedMachine()
    const { systemd } = machine
    await expectServices(machine, promhive)
    await expect(systemd.restart('alertmanager.service')).rejects.toThrow('Assertion failed')
    await systemd.setEnabled(oldUnits, true)
    await systemd.reboot()
    expect(systemd.running).toEqual(promhive)

    await machine.migrate(back)
    await expectServices(machine, oldUnits)
    expect(blockingFiles(machine)).toEqual([])
    expect(globSync(`${machine.root}/var/lib/promhive/*/${machine.block}`), 'second links').toEqual([])
  })

  it('leaves a unit disabled that was disabled before', async () => {
    const { systemd, migrate } = await monitoredMachine()
    await systemd.setEnabled(['alertmanager.service'], false)
    await migrate()
    await migrate(back)
    expect(systemd.enabled).toEqual(['prometheus.service'])
  })

  it.each([
    { broken: 'promhive.service', from: monitoredMachine, options: {}, units: oldUnits, blocked: 0 },
    { broken: 'prometheus.service', from: movedMachine, options: back, units: promhive, blocked: 2 },
  ])('restores the other side if $broken does not start', async ({ broken, from, options, units, blocked }) => {
    const machine = await from()
    machine.systemd.programs.set(broken, () => Promise.reject(new Error('broken')))
    await expect(machine.migrate(options)).rejects.toThrow(/(Running|runs) again/)
    await expectServices(machine, units)
    expect(blockingFiles(machine)).toHaveLength(blocked)
  })
})

/** The move was killed during its comparison. Both sides have stored data since. */
async function divergedMachine(): Promise<MonitoredMachine> {
  const machine = await movedMachine()
  enterPhase(machine.host, readMigration(machine.host)!, 'checking')
  await runOldServices(machine)
  await machine.systemd.setEnabled(oldUnits, true)
  return machine
}

it('copies again if the old services have run since the copy, even if they are stopped now', async () => {
  const machine = await divergedMachine()
  await machine.systemd.shutDown()
  await machine.migrate()
  await expectServices(machine, promhive)
})

const commands = [
  { name: 'the move', from: monitoredMachine, options: {}, units: promhive },
  { name: '--back', from: movedMachine, options: back, units: oldUnits },
  { name: '--finish', from: movedMachine, options: finish, units: promhive },
  { name: 'a move that copies again', from: divergedMachine, options: {}, units: promhive },
]

describe.each(variants(commands, 3))(
  `$name, killed at each ${isLong ? 'change' : 'step'}`,
  ({ from, options, units }) => {
    it.each(variants([true, false]))('can be repeated (reboot: %s)', async (reboots) => {
      for (let point = 0; ; point++) {
        const machine = await from()
        const printed: string[] = []
        let changes = 0
        const isDue = (): boolean =>
          (isLong ? ++changes : printed.filter((line) => line.startsWith('==>')).length) > point
        const next = await killWhen(isDue, machine.host, (host) => machine.migrate(options, host, printed))
        if (next === null) return expect(point).toBeGreaterThan(0)

        if (reboots) {
          await machine.systemd.reboot()
          expect([oldUnits, promhive], next).toContainEqual(machine.systemd.running)
          await machine.monitor()
        }
        await machine.migrate(options)
        await expectServices(machine, units, next)
        if (options === finish) expect(readdirSync(machine.oldDirectory), next).toEqual([])
      }
    })
  },
)

describe('the data directory', () => {
  it.each([
    { mount: '/mnt/data', expected: '/mnt/data/promhive' },
    { mount: '/mnt/data/prometheus', expected: '/mnt/data/prometheus/promhive-data' },
    { mount: '/mnt/data', chosen: '/srv/new/samples', expected: '/srv/new/samples' },
  ])('is $expected with a disk at $mount', async ({ mount, chosen, expected }) => {
    const machine = await monitoredMachine({ dataPath: '/mnt/data/prometheus' })
    const { root } = machine
    machine.mounts.set(root + mount, withFree(40))

    await machine.migrate(chosen ? { 'storage.tsdb.path': root + chosen } : {})
    await machine.monitor()
    await machine.migrate(finish)
    expect(readdirSync(root + expected)).toContain(machine.block)
    const quoted = `"${root}${expected}"`
    expect(await machine.systemd.properties('promhive.service')).toMatchObject({
      ReadWritePaths: `-/etc/promhive/targets -/var/www\n${quoted}`,
      RequiresMountsFor: quoted,
    })

    await machine.migrate(back)
    await expectServices(machine, oldUnits)
  })

  it('is a disk that was mounted for Promhive, with a warning if it is too small', async () => {
    const { root, mounts, migrate } = await monitoredMachine({ flags: ['--storage.tsdb.retention.size=50GB'] })
    mkdirSync(`${root}/var/lib/promhive`)
    mounts.set(`${root}/var/lib/promhive`, withFree(2))
    expect(await migrate({ dryRun: true })).toMatch(/^\/var\/lib\/promhive needs.*\nWARNING.*51,200 MiB/m)
  })

  it('needs room for the blocks that belong to another user, because they cannot be linked', async () => {
    const { host, root, mounts, oldDirectory, block } = await monitoredMachine()
    writeFileSync(`${oldDirectory}/${block}/padding`, Buffer.alloc(3 << 20))
    mounts.set(root, withFree(66 / 1024))
    const move = { from: oldDirectory, to: `${root}/var/lib/promhive`, owner: ownAccount.uid, retentionBytes: 0 }
    expect((await checkSpaceForMove(host, move))[1]).toMatch(/^Blocks are shared/)
    await expect(checkSpaceForMove(host, { ...move, owner: ownAccount.uid + 1 })).rejects.toThrow(
      /needs about 68 MiB.* 4 MiB of blocks are copied/,
    )
  })

  it('may be on a file system that reports no sizes', async () => {
    const machine = await monitoredMachine()
    machine.host.disk.space = () => null
    expect(await machine.migrate()).toContain('does not say how much is free')
    await expectServices(machine, promhive)
  })

  it('is refused before anything stops if the service could not use it', async () => {
    const machine = await monitoredMachine()
    const { root, migrate } = machine
    await expect(migrate({ 'storage.tsdb.path': machine.oldDirectory })).rejects.toThrow('is not empty')
    await expect(migrate({ 'storage.tsdb.path': `${root}/tmp/data` })).rejects.toThrow('is temporary')
    symlinkSync(`${root}/bin`, `${root}/var/lib/promhive`)
    await expect(migrate()).rejects.toThrow('symbolic link')
    await expectServices(machine, oldUnits)
  })
})

describe('--finish', () => {
  it('is announced with the space until then, shows what it frees, and needs a yes', async () => {
    const { root, mounts, migrate, oldDirectory, block } = await monitoredMachine()
    writeFileSync(`${oldDirectory}/${block}/padding`, Buffer.alloc(3 << 20))
    mounts.set(root, withFree(66 / 1024))
    expect(await migrate()).toMatch(/needs about 65 MiB[^]*grows to about 68 MiB.*\nWARNING/)

    expect(await migrate({ ...finish, dryRun: true })).toContain('frees 1 MiB now, and 4 MiB as')
    rmSync(`${root}/var/lib/promhive/${block}/padding`)
    expect(await migrate({ ...finish, dryRun: true })).toContain('frees 4 MiB now, and 1 MiB as')
    await expect(migrate({ finish: true })).rejects.toThrow('Nothing was changed')
    expect(readdirSync(oldDirectory)).toEqual([block, 'wal'])
  })

  it('keeps what was not taken over', async () => {
    const machine = await movedMachine()
    const { oldDirectory, host } = machine
    await runOldServices(machine)
    await expect(machine.migrate(finish)).rejects.toThrow('runs on the old data')
    await machine.systemd.shutDown()
    const { ulid } = writeBlock(host.disk, oldDirectory, [{ labels: { a: 'b' }, samples: [[1, 1]] }], { minTime: 0 })
    mkdirSync(`${oldDirectory}/snapshots`)

    expect(await machine.migrate(finish)).toContain(`${ulid}, wal`)
    expect(readdirSync(oldDirectory)).toEqual([ulid, 'snapshots', 'wal'])
  })

  it.each(['*', '0*', '0*/index'])('keeps the block if Promhive has lost %s', async (pattern) => {
    const { root, systemd, migrate, oldDirectory, block } = await movedMachine()
    await systemd.shutDown()
    for (const path of globSync(`${root}/var/lib/promhive/${pattern}`)) rmSync(path, { recursive: true })
    await migrate(finish)
    expect(readdirSync(oldDirectory)).toContain(block)
  })

  it.each([{ retentionMs: 60_000 }, { retentionBytes: 1 << 20 }])(
    'removes a block that has expired by %o, and keeps a later one that was removed by hand',
    async (limit) => {
      const { root, host, systemd, migrate, oldDirectory, block } = await monitoredMachine()
      const own = `${root}/var/lib/promhive`
      // Within a day of the next block, because retention waits after a longer gap
      const minTime = readMeta(host.disk, `${oldDirectory}/${block}`).minTime - 6 * 3_600_000
      const rows = [{ labels: { a: 'b'.repeat(2 << 20) }, samples: [[minTime, 1] as const] }]
      const expiring = writeBlock(host.disk, oldDirectory, rows, { minTime }).ulid
      await migrate()
      await systemd.shutDown()

      const { storage } = await openPromhive(own, { blocks: { ...smallWorld.blocks, ...limit } })
      await storage.maintain()
      await storage.close()
      expect(readdirSync(own)).not.toContain(expiring)
      rmSync(`${own}/${block}`, { recursive: true })

      await migrate(finish)
      expect(readdirSync(oldDirectory)).toEqual([block])
    },
  )

  it('keeps a block whose expiry was not recorded, and says what to do', async () => {
    const { root, host, migrate, oldDirectory } = await monitoredMachine()
    const { ulid } = writeBlock(host.disk, oldDirectory, [{ labels: { a: 'b' }, samples: [[1, 1]] }], { minTime: 0 })
    await migrate()
    rmSync(`${root}/var/lib/promhive/${ulid}`, { recursive: true })
    expect(await migrate(finish)).toMatch(new RegExp(`probably expired.*: ${ulid}$`, 'm'))
    expect(readdirSync(oldDirectory)).toEqual([ulid])
  })

  it.each([true, false])('keeps a block only if its separate copy has a changed byte: %s', async (isChanged) => {
    const { root, systemd, migrate, oldDirectory, block } = await movedMachine()
    await systemd.shutDown()
    const path = `${root}/var/lib/promhive/${block}/chunks/000001`
    const bytes = readFileSync(path)
    if (isChanged) bytes[14] ^= 1
    // Ends the hard link, as on another file system
    rmSync(path)
    writeFileSync(path, bytes)

    await migrate(finish)
    expect(readdirSync(oldDirectory)).toEqual(isChanged ? [block] : [])
  })

  it('ends the notice that appears when the disk gets full', async () => {
    const { root, host, mounts, migrate } = await movedMachine()
    const shown = new Set<string>()
    const notices = { add: (text: string) => shown.add(text), remove: (text: string) => shown.delete(text) }
    const check = migrationReminder(`${root}/var/lib/promhive`, { disk: host.disk, notices, logger: silentLogger })
    const noticesAt = (gibibytes: number): string => {
      mounts.set(root, withFree(gibibytes))
      check()
      return [...shown].join()
    }

    expect(noticesAt(21)).toBe('')
    expect(noticesAt(19)).toContain('migrate --finish')
    await migrate(finish)
    expect(noticesAt(19)).toBe('')
    expect(await migrate(finish)).toBe('There is nothing to remove.')
  })
})

describe('--back with more history than Prometheus keeps', () => {
  const refusal = /20\d days of samples, but the --storage.tsdb.retention.time of Prometheus is 15d.*--accept-losses/

  async function machineWithHistory(flags: string[] = []) {
    const machine = await monitoredMachine({ flags })
    await machine.migrate()
    const samples = [[machine.written.times[0] - 200 * 86_400_000, 1]]
    writeBlock(machine.host.disk, `${machine.root}/var/lib/promhive`, [{ labels: { __name__: 'old' }, samples }], {
      ulid: ulidFrom(1, 'old'),
    })
    return machine
  }

  it('is refused until the loss is accepted', async () => {
    const machine = await machineWithHistory()
    await expect(machine.migrate(back)).rejects.toThrow(refusal)
    await expectServices(machine, promhive)

    expect(await machine.migrate({ ...back, acceptLosses: true })).toMatch(/WARNING: Prometheus would delete/)
    await expectServices(machine, oldUnits)
  })

  it.each([
    ['ExecStart=\nExecStart=/bin/prometheus --storage.tsdb.retention.time 1y', false],
    ['ExecStart=\nExecStart=/bin/prometheus --storage.tsdb.retention=1y', false],
    ['EnvironmentFile=-/etc/default/prometheus\nExecStart=\nExecStart=/bin/prometheus $ARGS', false],
    ['Environment=TIME=1y\nExecStart=\nExecStart=/bin/prometheus --storage.tsdb.retention.time=${TIME}', false],
    ['ExecStart=\nExecStart=/bin/prometheus --storage.tsdb.retention.size=1GB', false],
    ['ExecStart=\nExecStart=/bin/prometheus --storage.tsdb.retention.time=15d', true],
    ['ExecStart=\nExecStart=/bin/start.sh --storage.tsdb.retention.time=1y', true],
  ])('after the unit has got %j, is refused: %s', async (dropIn, isRefused) => {
    const machine = await machineWithHistory()
    machine.write('/etc/default/prometheus', 'ARGS="--web.enable-lifecycle --storage.tsdb.retention.time=1y"')
    machine.write('/etc/systemd/system/prometheus.service.d/override.conf', dropIn)
    const outcome = await machine.migrate({ ...back, dryRun: true }).catch(({ message }) => message)
    expect(outcome).toMatch(isRefused ? refusal : /^(?![^]*would delete)[^]*This was a dry run/)
  })

  it('goes ahead if Prometheus has always kept that much', async () => {
    const machine = await machineWithHistory(['--storage.tsdb.retention.time=1y'])
    expect(await machine.migrate(back)).not.toContain('would delete')
    await expectServices(machine, oldUnits)
  })
})

it('--back names the checks that will end', async () => {
  const machine = await monitoredMachine()
  await machine.migrate()
  expect(await machine.migrate({ ...back, dryRun: true })).not.toContain('checks')

  machine.write('/etc/prometheus.yml', 'scrape_configs: [{ job_name: a, file_sd_configs: [{ files: [checks.yml] }] }]')
  machine.write('/etc/checks.yml', `- { targets: ['tcp://db1:5432'], labels: { __promhive_check__: 'true' } }`)
  expect(await machine.migrate(back)).toMatch(
    /WARNING: Prometheus cannot run checks.*\n +tcp:\/\/db1:5432\n[^]*==> Stop/,
  )
})

describe('after a conversion to dense blocks', () => {
  async function denseMachine(flags: string[] = []) {
    const machine = await monitoredMachine({ flags })
    const own = `${machine.root}/var/lib/promhive`
    await machine.migrate()
    await machine.monitor()
    await machine.systemd.shutDown()
    const { ulid } = makeDense(machine.host.disk, own, machine.block)
    await machine.systemd.start(promhive)
    return { ...machine, densePath: `${own}/${ulid}` }
  }

  it('gives Prometheus no second copy, which would count against its size limit', async () => {
    const machine = await denseMachine()
    await machine.migrate(back)
    await expectServices(machine, oldUnits)
    const blocks = readableMetas(machine.host.disk, machine.oldDirectory)
    expect(blocks.filter(({ minTime }) => minTime === machine.written.times[0])).toHaveLength(1)
  })

  it('finishes, checks the space and the size limit, and converts before it stops Promhive', async () => {
    const machine = await denseMachine(['--storage.tsdb.retention.size=100B'])
    await machine.migrate(finish)
    expect(readdirSync(machine.oldDirectory)).toEqual([])

    machine.mounts.set(machine.root, withFree(0.05))
    await expect(machine.migrate(back)).rejects.toThrow('Make room')
    await expectServices(machine, promhive)

    machine.mounts.set(machine.root, withFree(2))
    await expect(machine.migrate(back)).rejects.toThrow('--storage.tsdb.retention.size of Prometheus')
    const output = await machine.migrate({ ...back, acceptLosses: true })
    expect(output).toMatch(/WARNING.*retention.size[^]*==> Copy the dense.*\n==> Stop/)
    await expectServices(machine, oldUnits)
  })

  it('keeps the original of a damaged dense block', async () => {
    const { densePath, migrate, oldDirectory, block } = await denseMachine()
    writeFileSync(`${densePath}/chunks/000001`, '')
    await migrate(finish)
    expect(readdirSync(oldDirectory)).toEqual([block])
  })
})

describe('a migration of release 0.7', () => {
  async function olderMachine(): Promise<MonitoredMachine> {
    const machine = await monitoredMachine()
    // Files of the observation's own millisecond would not count as copied
    await machine.host.sleep(10)
    await machine.migrate()
    await machine.monitor()
    enterPhase(machine.host, { ...readMigration(machine.host)!, copied: undefined }, 'moved')
    for (const path of [...blockingFiles(machine), `${machine.root}/var/lib/promhive/migrated-from.json`]) rmSync(path)
    await machine.systemd.reloadUnits()
    return machine
  }

  it('gets the protections from a repeated command', async () => {
    const { migrate, systemd, root } = await olderMachine()
    await migrate()
    await expect(systemd.start(oldUnits)).rejects.toThrow('Assertion failed')
    expect(existsSync(`${root}/var/lib/promhive/migrated-from.json`)).toBe(true)
    expect(await migrate()).not.toContain('The plan')
  })

  it('finishes and goes back', async () => {
    const machine = await olderMachine()
    await machine.migrate(finish)
    expect(readdirSync(machine.oldDirectory)).toEqual([])
    await machine.migrate(back)
    await expectServices(machine, oldUnits)
  })

  it('keeps a head to which Prometheus has added', async () => {
    const machine = await olderMachine()
    await runOldServices(machine)
    await machine.systemd.shutDown()
    await machine.migrate(finish)
    expect(readdirSync(machine.oldDirectory)).toEqual(['wal'])
  })
})
