// docker-compose.yml
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'

const { services } = parse(readFileSync(join(import.meta.dirname, '../../../docker-compose.yml'), 'utf8'), {
  merge: true,
})

it.each(Object.entries(services))(
  '%s is reachable only from this machine, and its image has a version',
  (_, { ports = [], image }) => {
    expect(ports.filter((port) => !port.startsWith('127.0.0.1:'))).toEqual([])
    if (image !== undefined) expect(image).toMatch(/:v?\d/)
  },
)

it('links in notifications lead to a published port', () => {
  const servers = Object.values(services).filter(({ build }) => build !== undefined)
  for (const { command } of servers) {
    const port = /--web\.external-url=http:\/\/localhost:(\d+)/.exec(command.join(' '))?.[1]
    const target = servers.find(({ ports }) => ports[0].startsWith(`127.0.0.1:${port}:`))
    expect(target?.command[0]).toBe(command[0])
  }
})

it('every service with a secret gets it after it is generated, and Grafana uses its own', () => {
  const secretVolumes = services.secrets.volumes.map((mount) => mount.split(':')[0])
  const waits = (name) => name === 'secrets' || Object.keys(services[name].depends_on ?? {}).some(waits)
  for (const [name, { volumes = [] }] of Object.entries(services))
    if (volumes.some((mount) => secretVolumes.includes(mount.split(':')[0]))) expect(waits(name), name).toBe(true)

  const { environment, volumes } = services.grafana
  expect(volumes).toContain(`grafana-login:${dirname(environment.GF_SECURITY_ADMIN_PASSWORD__FILE)}:ro`)
})

it('no two services build the same image tag', () => {
  // Without `image`, Compose derives the tag from the name of the service
  const tags = Object.entries(services).flatMap(([name, { build, image }]) =>
    build === undefined ? [] : [image ?? `project-${name}`],
  )
  expect(tags.length).toBeGreaterThan(0)
  expect(tags).toEqual([...new Set(tags)])
})
