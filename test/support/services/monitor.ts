// A server from `promhive init` with its defaults, in a sandbox. Its notifications go to a webhook.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { node, program } from '../server.ts'
import { responds } from './programs.ts'
import type { Sandbox } from './sandbox.ts'

const webhook = `import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
createServer(async (request, response) => {
  console.log((await text(request)).trim())
  response.end()
}).listen(8300, '127.0.0.1')
`

export async function startMonitor(sandbox: Sandbox) {
  const promhive = (args: string) => sandbox.run(`cd monitor && ${node} ${program} ${args}`)
  const start = async (): Promise<void> => {
    await sandbox.start('promhive', `env --chdir=monitor ${node} ${program} start`)
    await responds(sandbox, 'http://127.0.0.1:9090/-/ready')
  }

  sandbox.write('webhook.mjs', webhook)
  await sandbox.start('webhook', 'node webhook.mjs')
  await sandbox.run('mkdir monitor')
  await promhive('init --webhook=http://127.0.0.1:8300/ --no-test --ports=1')
  await start()

  return {
    promhive,
    start,
    async api(path: string, parameters: Readonly<Record<string, string>> = {}) {
      const form = new URLSearchParams(parameters)
      const body = JSON.parse(await sandbox.run(`curl -sS 'http://127.0.0.1:9090/api/v1/${path}?${form}'`))
      if (body.status !== 'success') throw new Error(`${path} ${JSON.stringify(parameters)}: ${body.error}`)
      return body.data
    },
    /** Such as `firing NginxDown`. A notification repeats the other alerts of its group, so only changes are listed. */
    notified(): string[] {
      const lines = readFileSync(join(sandbox.path, 'webhook.log'), 'utf8').split('\n').slice(0, -1)
      const states = new Map<string, string>()
      const changes: string[] = []
      for (const { status, labels } of lines.flatMap((line) => JSON.parse(line).alerts)) {
        const subject = labels.proxy ?? labels.name ?? labels.mountpoint ?? labels.kind
        if (states.get(JSON.stringify(labels)) !== status)
          changes.push([status, labels.alertname, subject].join(' ').trim())
        states.set(JSON.stringify(labels), status)
      }
      // The sandbox shares its CPUs, memory and disk with whatever else runs
      return changes.filter((change) => !/CpuBusy|MemoryAlmostFull|BlindSpot failing-disk/.test(change))
    },
  }
}
