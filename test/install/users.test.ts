// `promhive user` for the services of a hive, on Debian machines with systemd: `npm run test:debian -- users`.
import { afterAll, describe, expect, it } from 'vitest'
import { bootMachine } from './debian-machine.ts'

const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 120_000, interval: 1_000 })
const status = (machine, login: string, request = '127.0.0.1:9090/api/v1/labels') =>
  machine.shell(`curl -s -o /dev/null -w '%{http_code}' --user ${login} ${request} || true`)
const snapshotRequest = '-X POST 127.0.0.1:9090/api/v1/admin/tsdb/snapshot'
const processOf = (machine) => machine.shell('systemctl show --value --property=MainPID promhive')

describe.skipIf(!process.env['DEBIAN_ROOT'])(
  'users of the service (skipped unless run by npm run test:debian)',
  { timeout: 600_000 },
  () => {
    let first, second
    afterAll(() => Promise.all([first, second].map((machine) => machine?.powerOff())))

    it('restarts the service for the first viewer, and says how the other node gets her', async () => {
      first = await bootMachine('first')
      second = await bootMachine('second')
      await Promise.all([first, second].map((machine) => machine.shell('apt-get install ./promhive_*.deb')))
      await first.shell(
        'promhive init --service --yes --no-notifications --interval=2s --password-file=/dev/stdin <<<password',
      )
      // Up to 0.11, `init` wrote no access file
      await first.shell(
        'cd /etc/promhive; rm access.yml; sed -i "s|--web.access.file=[a-z/.]*|--alertmanager.web.config.file=/etc/promhive/web.yml|" promhive.env; systemctl restart promhive',
      )
      await eventually(() => status(first, 'admin:password')).toBe('200')
      const [secret] = /[\da-f]{64}/.exec(await first.shell('promhive cluster invite'))!
      await second.shell('promhive join first', secret)

      await expect(first.shell('runuser -u nobody -- promhive user list')).rejects.toThrow('with sudo')
      const output = await first.shell('umask 077; promhive user add ann --role=viewer', 'secret\nsecret\n')
      expect(output).toMatch(/Restarting[^]*sudo promhive cluster pull first\n/)
      expect(await first.shell('cd /etc/promhive; stat -c "%U:%G %a" web.yml access.yml | uniq')).toBe(
        'root:promhive 640\n',
      )
      expect(await status(second, 'ann:secret')).toBe('401')

      expect(await second.shell('promhive cluster pull first --yes')).toContain('Restarted, because flags have changed')
      for (const machine of [first, second]) {
        await eventually(() => status(machine, 'ann:secret')).toBe('200')
        expect(await status(machine, 'ann:secret', snapshotRequest)).toBe('403')
      }
      await eventually(() => first.shell('promhive status')).not.toMatch(
        /\((promhive|alertmanager)\) is down|not scraped/,
      )
    })

    it('needs no restart for later changes', async () => {
      const before = await Promise.all([first, second].map(processOf))
      const confirmation = 'In force on these nodes: first, second.'
      expect(await first.shell('promhive user remove ann')).toContain(confirmation)
      expect([await status(first, 'ann:secret'), await status(second, 'ann:secret')]).toEqual(['401', '401'])

      expect(await second.shell('promhive user add bob --role=viewer', 'secret\nsecret\n')).toContain(confirmation)
      expect(await status(first, 'bob:secret')).toBe('200')
      expect(await status(first, 'bob:secret', snapshotRequest)).toBe('403')
      expect(await first.shell('promhive notify add --no-test --webhook=http://127.0.0.1:1/')).toContain(confirmation)

      expect(await second.shell('promhive cluster pull first --yes')).toContain('is the same as on first')
      const modes =
        'cd /etc/promhive; stat -c "%U:%G %a" web.yml access.yml alertmanager.yml secrets/* shared-changes.json | uniq'
      for (const machine of [first, second]) expect(await machine.shell(modes)).toBe('root:promhive 640\n')
      expect(await second.shell('cat /etc/promhive/.gitignore')).toContain('/secrets/')
      expect(await Promise.all([first, second].map(processOf))).toEqual(before)
    })

    it("reads no file for a test notification that the service's user cannot read", async () => {
      const login = 'http_config: { authorization: { credentials_file: /etc/shadow } }'
      const receiver = `{ name: r, webhook_configs: [{ url: "http://127.0.0.1:1/", ${login} }] }`
      const routes = `route: { receiver: r }\nreceivers: [${receiver}]\n`
      await first.shell('cd /etc/promhive; cp -p alertmanager.yml saved; cat > alertmanager.yml', routes)
      const output = await first.shell('promhive notify test 2>&1 || true')
      await first.shell('cd /etc/promhive; mv saved alertmanager.yml')
      expect(output).toContain('unable to read file /etc/shadow: permission denied')
    })

    it('removes a user from a machine that was off', async () => {
      await second.shell('systemctl stop promhive')
      await first.shell('promhive user remove bob')
      await second.reboot()
      await eventually(() => status(second, 'admin:password')).toBe('200')
      await eventually(() => status(second, 'bob:secret')).toBe('401')
    })
  },
)
