// Images, volumes and single containers, on the engine that Testcontainers finds: Docker or podman.
import { randomUUID } from 'node:crypto'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { until } from '../processes.ts'

/** Loaded on first use, because it takes a second and most runs skip these tests. */
export const testcontainers = () => import('testcontainers')
export const engine = async () => (await testcontainers()).getContainerRuntimeClient()

export const skipped =
  process.env['CONTAINERS'] === '1' ? '' : '(skipped unless CONTAINERS=1: it needs a container engine)'
export const root = join(import.meta.dirname, '../../..')
export const revision = '0123456789abcdef0123456789abcdef01234567'
export const buildMsMax = 900_000

/**
 * Builds a target of the Dockerfile, and returns the image's name. Without a target, PROMHIVE_IMAGE may name an
 * existing image.
 */
export async function buildImage(target?: 'prometheus' | 'alertmanager' | 'pushgateway'): Promise<string> {
  const existing = process.env['PROMHIVE_IMAGE']
  if (target === undefined && existing !== undefined) return existing
  const name = `localhost/promhive-test:${target ?? 'default'}`
  const builder = (await testcontainers()).GenericContainer.fromDockerfile(root).withBuildArgs({ REVISION: revision })
  await (target === undefined ? builder : builder.withTarget(target)).build(name, { deleteOnExit: false })
  return name
}

/** A named volume that lasts until the end of the test. */
export async function newVolume(): Promise<string> {
  const { dockerode } = (await engine()).container
  const name = `promhive-test-${randomUUID()}`
  await dockerode.createVolume({ Name: name })
  onTestFinished(() => dockerode.getVolume(name).remove())
  return name
}

export type RunOptions = Readonly<{
  command?: readonly string[]
  entrypoint?: readonly string[]
  user?: string
  /** Names of volumes, by path in the container. */
  volumes?: Readonly<Record<string, string>>
  /** Texts of read-only files, by path in the container. */
  files?: Readonly<Record<string, string>>
  /** With a read-only file system and without any privileges, as in the chart. */
  isRestricted?: boolean
  /** The host name, by which other containers in this network reach it. */
  host?: Readonly<{ name: string; network: string }>
}>

/** Starts a container, which is removed at the end of the test. */
export async function run(
  image: string,
  { command, entrypoint, user, volumes = {}, files = {}, isRestricted = false, host }: RunOptions = {},
) {
  const client = (await engine()).container
  const directory = mkdtempSync(join(tmpdir(), 'promhive-container-'))
  const binds = Object.entries(volumes).map(([path, name]) => `${name}:${path}`)
  for (const [path, text] of Object.entries(files)) {
    const file = join(directory, String(binds.length))
    writeFileSync(file, text)
    chmodSync(file, 0o644)
    binds.push(`${file}:${path}:ro,z`)
  }
  const restrictions = isRestricted && { ReadonlyRootfs: true, CapDrop: ['ALL'], SecurityOpt: ['no-new-privileges'] }
  const container = await client.create({
    Image: image,
    ...(command && { Cmd: [...command] }),
    ...(entrypoint && { Entrypoint: [...entrypoint] }),
    ...(user && { User: user }),
    ...(host && {
      Hostname: host.name,
      NetworkingConfig: { EndpointsConfig: { [host.network]: { Aliases: [host.name] } } },
    }),
    HostConfig: { Binds: binds, ...restrictions, ...(host && { NetworkMode: host.network }) },
  })
  onTestFinished(async () => {
    await container.remove({ force: true, v: true })
    rmSync(directory, { recursive: true })
  })
  await container.start()

  const log = async (): Promise<string> => (await container.logs({ stdout: true, stderr: true })).toString()
  const exitCode = async (): Promise<number> => (await container.wait()).StatusCode
  /** Runs a line of the shell, as `CMD-SHELL` of a health check does. */
  const exec = (line: string) => client.exec(container, ['sh', '-c', line])
  return {
    log,
    exitCode,
    exec,
    /** The standard output of a line of the shell, which must succeed. */
    async output(line: string): Promise<string> {
      const result = await exec(line)
      if (result.exitCode !== 0) throw new Error(`${line}: exit code ${result.exitCode}: ${result.output}`)
      return result.stdout.trim()
    },
    async untilLogged(text: string): Promise<void> {
      const check = async (): Promise<true> => {
        const logged = await log()
        if (!logged.includes(text)) throw new Error(logged)
        return true
      }
      await until(`"${text}" is logged`, check, 45_000, 300)
    },
    /** Sends SIGTERM and nothing else. Returns the exit code. */
    async stop(): Promise<number> {
      await container.kill({ signal: 'SIGTERM' })
      return exitCode()
    },
  }
}

/** A volume that only `owner` can use, after that user has run a line of the shell in it. */
export async function existingVolume(image: string, owner: number, line: string): Promise<string> {
  const name = await newVolume()
  const asOwner = `setpriv --reuid=${owner} --regid=${owner} --clear-groups sh -ec "$0"`
  const script = `cd /mnt && chown ${owner}:${owner} . && chmod 700 . && ${asOwner}`
  const container = await run(image, {
    entrypoint: ['sh'],
    command: ['-c', script, line],
    user: '0',
    volumes: { '/mnt': name },
  })
  if ((await container.exitCode()) !== 0) throw new Error(`cannot fill a volume: ${await container.log()}`)
  return name
}
