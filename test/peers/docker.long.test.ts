// Containers, and services of a swarm, of a real engine are found with their labels; they come and go.
// LONG=1: the engine makes networks of its own.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { DockerEngine, missingDocker, programs } from '../support/discovery/docker-engine.ts'
import { until } from '../support/processes.ts'
import { ServerHome, type Server } from '../support/server.ts'

const skipped =
  missingDocker !== '' ? missingDocker : process.env['LONG'] === '1' ? '' : 'skipped: LONG=1 starts an engine'

type Labels = Readonly<Record<string, string>>

describe.skipIf(skipped !== '')(`Docker ${skipped}`, () => {
  let engine: DockerEngine
  let home: ServerHome
  let server: Server

  beforeAll(async () => {
    engine = await DockerEngine.start()
    const every = `host: '${engine.host}', refresh_interval: 1s`
    home = new ServerHome({
      config: `
global: {scrape_interval: 1d}
scrape_configs:
- {job_name: containers, docker_sd_configs: [{${every}}]}
- {job_name: nodes, dockerswarm_sd_configs: [{${every}, role: nodes, port: 9323}]}
- {job_name: services, dockerswarm_sd_configs: [{${every}, role: services}]}
- {job_name: tasks, dockerswarm_sd_configs: [{${every}, role: tasks}]}
`,
    })
    server = await home.start()
  }, 90_000)
  afterAll(async () => {
    await server?.stop()
    await engine?.stop()
    home?.remove()
  }, 60_000)

  /** Labels that discovery gave the targets of a job, by address. */
  const found = async (job: string): Promise<Record<string, Labels>> => {
    const { activeTargets } = await server.api<{ activeTargets: { discoveredLabels: Labels }[] }>('targets', {
      scrapePool: job,
    })
    return Object.fromEntries(
      activeTargets.map(({ discoveredLabels }) => [discoveredLabels['__address__'], discoveredLabels]),
    )
  }
  const see = (job: string, ...addresses: string[]): Promise<Record<string, Labels>> =>
    until(
      `${job}: ${addresses.join()}`,
      async () => {
        const all = await found(job)
        return Object.keys(all).sort().join() === addresses.join() ? all : null
      },
      30_000,
    )
  const volumes = programs.flatMap((path) => ['--volume', `${path}:${path}:ro`])

  it('containers with labels and ports come and go', async () => {
    await engine.docker('network', 'create', '--subnet=172.30.99.0/24', '--label=team=a', 'app')
    const start = (name: string, ip: string, ...more: string[]): Promise<string> =>
      engine.docker('run', '--detach', `--name=${name}`, '--network=app', `--ip=172.30.99.${ip}`, ...more, ...volumes, 'empty:1', '/usr/bin/sleep', '600') // prettier-ignore
    const id = await start('web', '10', '--publish=127.0.0.1::80', '--expose=9100', '--label=com.example/tier=front')
    const { '172.30.99.10:80': web, '172.30.99.10:9100': metrics } = await see(
      'containers',
      '172.30.99.10:80',
      '172.30.99.10:9100',
    )
    expect(web).toMatchObject({
      __meta_docker_container_id: id,
      __meta_docker_container_name: '/web',
      __meta_docker_container_image: 'empty:1',
      __meta_docker_container_label_com_example_tier: 'front',
      __meta_docker_container_network_mode: 'app',
      __meta_docker_network_name: 'app',
      __meta_docker_network_label_team: 'a',
      __meta_docker_network_ip: '172.30.99.10',
      __meta_docker_port_private: '80',
      __meta_docker_port_public_ip: '127.0.0.1',
    })
    expect(await engine.docker('port', 'web', '80')).toBe(`127.0.0.1:${web!['__meta_docker_port_public']}`)
    expect(metrics).not.toHaveProperty('__meta_docker_port_public')
    await start('worker', '11')
    await see('containers', '172.30.99.10:80', '172.30.99.10:9100', '172.30.99.11:80')
    await engine.docker('rm', '--force', 'web')
    await see('containers', '172.30.99.11:80')
    await engine.docker('rm', '--force', 'worker')
    await see('containers')
  }, 90_000)

  it('nodes, services and tasks of a swarm', async () => {
    await engine.docker('swarm', 'init', '--advertise-addr=127.0.0.1', '--listen-addr=127.0.0.1:0')
    const { '127.0.0.1:9323': node } = await see('nodes', '127.0.0.1:9323')
    expect(node).toMatchObject({
      __meta_dockerswarm_node_role: 'manager',
      __meta_dockerswarm_node_status: 'ready',
      __meta_dockerswarm_node_manager_leader: 'true',
    })
    await engine.docker('network', 'create', '--driver=overlay', '--subnet=172.30.98.0/24', 'wide')
    const mounts = programs.map((path) => `--mount=type=bind,src=${path},dst=${path},readonly`)
    const about = [
      '--name=api',
      '--network=wide',
      '--label=team=b',
      '--container-label=kind=x',
      '--no-resolve-image',
      '--detach',
    ]
    const service = await engine.docker('service', 'create', ...about, ...mounts, 'empty:1', '/usr/bin/sleep', '600')
    const labels = {
      __meta_dockerswarm_service_id: service,
      __meta_dockerswarm_service_name: 'api',
      __meta_dockerswarm_service_label_team: 'b',
      __meta_dockerswarm_network_name: 'wide',
    }
    const [own] = Object.values(
      await until(
        'the service',
        async () => (Object.keys(await found('services')).length === 1 ? found('services') : null),
        60_000,
      ),
    )
    expect(own).toMatchObject({ ...labels, __meta_dockerswarm_service_mode: 'replicated' })
    const running = async (): Promise<Labels[]> =>
      Object.values(await found('tasks')).filter((task) => task['__meta_dockerswarm_task_state'] === 'running')
    const [task] = await until('the task runs', async () => ((await running()).length === 1 ? running() : null), 60_000)
    expect(task).toMatchObject({
      ...labels,
      __meta_dockerswarm_container_label_kind: 'x',
      __meta_dockerswarm_task_slot: '1',
    })
    await engine.docker('service', 'scale', '--detach', 'api=2')
    await until('another one', async () => (await running()).length === 2, 30_000)
    await engine.docker('service', 'rm', 'api')
    await see('services')
    await see('tasks')
    // a swarm that is left earlier holds on to its network
    await until('the network is gone', () => engine.docker('network', 'rm', 'wide'), 30_000)
    await engine.docker('swarm', 'leave', '--force')
  }, 120_000)
})
