// A real Prometheus with a real Alertmanager and a pager of their own. Nothing disturbs them.
import { writeFileSync } from 'node:fs'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../../support/processes.ts'
import { referenceMissing as prometheusMissing, startReference as startPrometheus } from '../reference.ts'
import { post } from '../shapes.ts'
import { AlertmanagerApi } from './alertmanager-api.ts'
import { waitMs } from './installation.ts'
import { Pager } from './pager.ts'
import type { Workload } from './workload.ts'

const program = process.env['ALERTMANAGER'] ?? 'prometheus-alertmanager'
export const referenceMissing = prometheusMissing || missingPrograms(program)

export type Reference = Awaited<ReturnType<typeof startReference>>

export async function startReference(workload: Workload) {
  const pager = await Pager.start()
  const port = await freePort()
  const files = () => workload.files(pager.url, [`127.0.0.1:${port}`])
  const { path, remove } = temporaryDirectory()
  writeFileSync(`${path}/alertmanager.yml`, files()['alertmanager.yml'])
  const child = new Process(program, [
    `--config.file=${path}/alertmanager.yml`,
    `--storage.path=${path}`,
    `--web.listen-address=127.0.0.1:${port}`,
    '--cluster.listen-address=',
  ])
  const alertmanager = new AlertmanagerApi(port)
  await until('Alertmanager is ready', () => alertmanager.alerts(), waitMs)
  // Prometheus drops alerts for some seconds after a start or reload, until it has discovered the Alertmanager
  const prometheus = await startPrometheus(files(), ['--rules.alert.resend-delay=10s'])
  return {
    pager,
    alertmanager,
    server: prometheus.server,
    async reload() {
      prometheus.write(files())
      await post(prometheus.server, '/-/reload')
    },
    async stop() {
      await Promise.all([prometheus.stop(), child.stop('SIGKILL'), pager.stop()])
      remove()
    },
  }
}
