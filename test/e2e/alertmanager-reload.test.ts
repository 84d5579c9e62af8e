// A standalone Alertmanager with the flags that the Helm chart gives it.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePort, Process, temporaryDirectory } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const config = (receiver, name = receiver) =>
  JSON.stringify({ route: { receiver }, receivers: [{ name }], templates: ['*.tmpl'] })

it('follows its files, and keeps the last valid ones over a mistake and a restart', async () => {
  const directory = temporaryDirectory()
  const address = `127.0.0.1:${await freePort()}`
  const write = (name, text) => writeFileSync(join(directory.path, name), text)
  const start = () =>
    new Process(node, [
      program,
      'alertmanager',
      `--config.file=${directory.path}/alertmanager.yml`,
      `--config.fallback-path=${directory.path}/copy`,
      '--config.auto-reload',
      '--config.auto-reload-interval=1s',
      `--storage.path=${directory.path}/data`,
      `--web.listen-address=${address}`,
      '--cluster.listen-address=',
    ])
  const get = async (path) => (await fetch(`http://${address}${path}`)).text()
  const state = async () => ({
    receiver: JSON.parse(await get('/api/v2/receivers'))[0].name,
    isValid: (await get('/metrics')).includes('config_last_reload_successful 1'),
  })

  write('alertmanager.yml', config('first'))
  let alertmanager = start()
  onTestFinished(() => alertmanager.stop('SIGKILL').then(() => directory.remove()))
  await expect.poll(state).toEqual({ receiver: 'first', isValid: true })
  write('alertmanager.yml', config('second'))
  await expect.poll(state).toEqual({ receiver: 'second', isValid: true })

  for (const [file, wrong, right] of [
    ['alertmanager.yml', config('typo', 'third'), config('second')],
    ['a.tmpl', '{{', ''],
  ]) {
    write(file, wrong)
    await expect.poll(state).toEqual({ receiver: 'second', isValid: false })
    await alertmanager.stop('SIGKILL')
    alertmanager = start()
    await expect.poll(state).toEqual({ receiver: 'second', isValid: false })
    write(file, right)
    await expect.poll(state).toEqual({ receiver: 'second', isValid: true })
  }
})
