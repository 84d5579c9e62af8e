// Editing targets under systemd: the rights of the service, root's commands beside it, and a hive.
// Alone: npm run test:debian -- target-editing
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { startBrowser } from '../support/browser.ts'
import { bootMachine } from './debian-machine.ts'

const isSkipped = process.env['DEBIAN_MACHINES'] === undefined
const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 120_000, interval: 1_000 })

async function send(machine, method: string, query = '', body = {}) {
  const url = `127.0.0.1:9090/api/promhive/added_targets?${query}`
  const curl = `curl -sS --user admin:password -X ${method} --data-binary @- '${url}'`
  return JSON.parse(await machine.shell(curl, JSON.stringify(body)))
}
const listed = async (machine) => (await send(machine, 'GET')).data.targets
const idOf = async (machine, name: string) => `id=${(await listed(machine)).find((one) => one.instance === name).id}`
const readOnlyReason = async (machine) => (await send(machine, 'GET')).data.readOnlyReason

describe.skipIf(isSkipped)('editing targets (skipped unless run by npm run test:debian)', { timeout: 600_000 }, () => {
  let first, second
  afterAll(() => Promise.all([first, second].map((machine) => machine?.powerOff())))

  it('lets the service write the directories of targets, and no others', async () => {
    first = await bootMachine('first')
    await first.shell('apt-get install ./promhive_*.deb')
    const flags = '--yes --no-notifications --interval=3s --web.listen-address=:9090 --password-file=/dev/stdin'
    await first.shell(`umask 077; promhive init --service ${flags} <<<password`)

    const asService = 'nsenter --mount --target "$(systemctl show -P MainPID promhive)" runuser -u promhive --'
    expect(await first.shell(`${asService} find /etc/promhive -writable | sort`)).toBe(
      ['checks', 'machines'].map((name) => `/etc/promhive/targets/${name}\n`).join(''),
    )

    await first.shell('umask 077; promhive add tcp://first:9090 --name=by-root')
    await eventually(() => readOnlyReason(first)).toBeNull()
    const settings = { target: 'tcp://first:9090', name: 'by-api' }
    expect(await send(first, 'PUT', await idOf(first, 'by-root'), settings)).toMatchObject({ status: 'success' })
    expect(await first.shell('promhive remove by-api')).toContain('Removed')
    expect(await first.shell('journalctl --unit promhive')).toMatch(/Audit.*user=admin.*method=PUT/)
  })

  it('says how to open the directories of an earlier release', async () => {
    await first.shell('chgrp root /etc/promhive/targets/*; chmod 755 /etc/promhive/targets/*')
    const { error } = await send(first, 'POST', '', { target: 'cron://backup', every: '1d' })
    await first.shell(/sudo .*/.exec(error)![0])
    expect(await readOnlyReason(first)).toBeNull()

    const dropIn = '/run/systemd/system/promhive.service.d'
    await first.shell(`mkdir ${dropIn}; cat > ${dropIn}/test.conf`, '[Service]\nReadWritePaths=\n')
    await first.shell('systemctl daemon-reload; systemctl restart promhive')
    await eventually(() => readOnlyReason(first)).toContain('ReadWritePaths=/etc/promhive/targets')
    await first.shell(`rm -r ${dropIn}; systemctl daemon-reload; systemctl restart promhive`)
    await eventually(() => readOnlyReason(first)).toBeNull()
  })

  it('takes changes on any node of a hive', async () => {
    const [secret] = /[\da-f]{64}/.exec(await first.shell('promhive cluster invite --yes'))!
    second = await bootMachine('second')
    await second.shell('apt-get install ./promhive_*.deb')
    await second.shell('promhive join first', `${secret}\nyes\n`)

    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ extraHTTPHeaders: { Authorization: `Basic ${btoa('admin:password')}` } })
    await page.goto('http://192.0.2.6:9090/targets')
    await page.getByRole('button', { name: 'Add', exact: true }).click()
    await page.getByLabel('Host or URL').fill('cron://backup')
    await page.getByLabel('Runs every').fill('1d')
    for (const name of ['Try', 'Save']) await page.getByRole('button', { name, exact: true }).click()
    const report = await page.getByRole('dialog').locator('pre').innerText()
    await page.getByRole('button', { name: 'Done' }).click()

    await eventually(() => first.shell(`false || ${report.replace('//second', '//first')}; echo sent`)).toContain(
      'sent',
    )
    await page.getByText('exit code 1').first().waitFor({ timeout: 90_000 })

    // A loopback address keeps meaning the machine on which it was added
    await first.shell('promhive add tcp://127.0.0.1:9090 --name=local')
    await eventually(() => second.shell('promhive list')).toContain('local')
    await send(second, 'PUT', await idOf(second, 'local'), { target: 'tcp://127.0.0.1:9093', name: 'local' })
    const changed = expect.objectContaining({
      node: 'first',
      settings: { target: 'tcp://127.0.0.1:9093', name: 'local' },
    })
    await eventually(() => listed(first)).toContainEqual(changed)

    await first.shell('promhive add tcp://second:9090 --name=by-root')
    await eventually(() => second.shell('promhive list')).toContain('by-root')
    expect(await send(first, 'DELETE', await idOf(first, 'by-root'))).toMatchObject({ status: 'success' })
    await eventually(() => second.shell('promhive list')).not.toContain('by-root')
  })
})
