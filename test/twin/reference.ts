// The real Prometheus of the twin test. It is never restarted and keeps all samples in its head,
// so that its answers depend on the samples alone.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { Server } from '../support/server.ts'

export const referenceProgram = process.env['PROMETHEUS'] ?? 'prometheus'
export const referenceMissing = missingPrograms(referenceProgram)
/** A build may not know its version, but this flag came with 3. */
export const isVersion3 =
  referenceMissing === '' &&
  /--(\[no-\])?auto-gomaxprocs\s/.test(spawnSync(referenceProgram, ['--help']).output.join(''))

/** Flags that Prometheus and Promhive both get. */
export const commonFlags = [
  '--web.enable-remote-write-receiver',
  '--web.enable-admin-api',
  '--web.enable-lifecycle',
  '--storage.remote.read-sample-limit=0',
  '--scrape.discovery-reload-interval=200ms',
  '--enable-feature=exemplar-storage,promql-experimental-functions,promql-binop-fill-modifiers',
]

export async function startReference(files: Readonly<Record<string, string>>, flags: readonly string[] = []) {
  const directory = temporaryDirectory()
  const write = (all: Readonly<Record<string, string>>): void => {
    for (const [name, text] of Object.entries(all)) writeFileSync(join(directory.path, name), text)
  }
  write(files)
  const address = `127.0.0.1:${await freePort()}`
  const child = new Process(referenceProgram, [
    `--config.file=${join(directory.path, 'prometheus.yml')}`,
    `--storage.tsdb.path=${join(directory.path, 'data')}`,
    `--web.listen-address=${address}`,
    '--storage.tsdb.min-block-duration=1y',
    '--storage.tsdb.max-block-duration=1y',
    ...commonFlags,
    ...flags,
    ...(isVersion3 ? [] : ['--enable-feature=native-histograms']),
  ])
  const server = new Server(child, `http://${address}`)
  await until('Prometheus is ready', async () => (await fetch(`${server.url}/-/ready`)).ok, 60_000)
  return {
    server,
    write,
    async stop() {
      await child.stop('SIGKILL')
      directory.remove()
    },
  }
}
