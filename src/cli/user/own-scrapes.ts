// The jobs with which a server scrapes its own addresses. They need a login as soon as the server has users.
import { dirname, join, relative } from 'node:path'
import { selfScrapePasswordFile } from '../../config/init-layout.ts'
import { loadConfig } from '../../config/prometheus-config.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { splitHostPort } from '../../core/model/net/address.ts'
import { printYaml, readYamlData } from '../../core/yaml/text-edit.ts'
import type { FilesContext } from '../../server/targets/mod.ts'
import { TargetFiles, type FileTarget } from '../../server/targets/target-files.ts'
import { isOfThisMachine } from '../init/addresses.ts'
import { selfScrapeLogin, selfScrapeUser } from '../init/password.ts'
import { sleep, toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { Draft } from './draft.ts'
import { pathOf, permissionsOf, type Installation } from '../init/installation.ts'

/** A job with at least one target at the server's own addresses. */
type OwnJob = Readonly<{
  name: string
  /** The user as which it logs in with a password; null if it does not. */
  user: string | null
  /** Whether a login of this job would also be sent to other programs. */
  reachesOthers: boolean
}>

/** `probes` are the checks and probed URLs that lead to the server. */
export type OwnScrapes = Readonly<{ configFile: string; jobs: readonly OwnJob[]; probes: readonly string[] }>

/** @param addresses on which the server listens. */
export async function findOwnScrapes(
  installation: Installation,
  addresses: readonly string[],
  io: ToolIo,
): Promise<OwnScrapes> {
  const { flags, env } = installation
  const configFile = pathOf(installation, flags['config.file'])
  const source = { readFile: io.readFile, glob: io.glob, env }
  const ports = { clock: { ...toolPorts.clock, sleep } }
  const context: FilesContext = { configFile, source, externalNodeName: null, ports }
  const targets = await (await TargetFiles.open(context)).list()
  const { config } = loadConfig(configFile, { ...source, expandsEnv: flags['config.expand-env'] })

  const ownPorts = new Set(addresses.map((address) => splitHostPort(address).port))
  const isOwn = (address: string): boolean => ownPorts.has(splitHostPort(address).port) && isOfThisMachine(address)
  const jobs = (config?.scrapeJobs ?? []).flatMap((job) => ownJobOf(job, targets, isOwn) ?? [])
  const externalUrl = flags['web.external-url'].replace(/\/$/, '')
  const probes = targets
    .map(({ address }) => address)
    .filter((address) => /^https?:/.test(address))
    .filter((url) => isOwn(URL.parse(url)?.host ?? '') || `${url}/`.startsWith(`${externalUrl}/`))
  return { configFile, jobs, probes }
}

function ownJobOf(
  { options, discovery }: ScrapeJob,
  allTargets: readonly FileTarget[],
  isOwn: (address: string) => boolean,
): OwnJob | null {
  const targets = allTargets.filter(({ scrapeJob }) => scrapeJob === options.jobName)
  const ownTargets = targets.filter(({ address }) => !address.includes('://') && isOwn(address))
  // Such a job passes its targets to an exporter, as that of the blackbox exporter does
  const replacesAddress = options.relabelRules.some(({ targetLabel }) => targetLabel === '__address__')
  if (ownTargets.length === 0 || replacesAddress) return null

  const reachesOthers = ownTargets.length < targets.length || discovery.some(({ kind }) => kind !== 'static')
  return { name: options.jobName, user: options.http.basicAuth?.username ?? null, reachesOthers }
}

/** Throws if a check of the server's own pages would get status 401, and so page although nothing is down. */
export function refuseFailingChecks({ probes }: OwnScrapes): void {
  const failing = probes.filter((url) => !/\/-\/(healthy|ready)$/.test(url))
  if (failing.length === 0) return
  throw new PromhiveError(
    'BAD_REQUEST',
    `These checks of this server would get status 401, and alert: ${failing.join(', ')}.\n` +
      'Nothing was changed. Remove them with `promhive remove`, and run this command again. ' +
      'A check of /-/healthy needs no login.',
  )
}

/** Gives the jobs the login of the server's own user. Throws, with the line to add, if one cannot get it. */
export function withOwnLogin({ configFile, jobs }: OwnScrapes, installation: Installation): Draft {
  const draft = new Draft(configFile, { header: '', permissions: permissionsOf(installation, { isSecret: false }) })
  const passwordPath = join(installation.directory, selfScrapePasswordFile)
  const isBesideConfig = dirname(configFile) === installation.directory
  const login = selfScrapeLogin(
    isBesideConfig ? relative(dirname(configFile), passwordPath) : printYaml(passwordPath).trim(),
  )
  const refusal = (name: string, why: string, advice: string): Error =>
    new PromhiveError(
      'BAD_REQUEST',
      `The job ${name} scrapes this server, and would lose its access: ${why}.\n` +
        `Nothing was changed. ${advice}, and run this command again:\n\n  basic_auth: ${login}`,
    )

  const { scrape_configs: sections } = (readYamlData(draft.text).value ?? {}) as {
    scrape_configs?: Record<string, unknown>[]
  }
  for (const { name, reachesOthers } of jobs.filter(({ user }) => user !== selfScrapeUser)) {
    if (reachesOthers)
      throw refusal(
        name,
        'its other targets must not get the password',
        "Move the server's addresses to a job of their own with this line",
      )

    const index = sections?.findIndex((section) => section['job_name'] === name) ?? -1
    const advice = 'Give that job this line'
    if (index < 0) throw refusal(name, `it is not written out in ${configFile}`, advice)
    if (
      ['basic_auth', 'authorization', 'bearer_token', 'bearer_token_file', 'oauth2'].some(
        (key) => key in sections![index]!,
      )
    )
      throw refusal(name, 'it has another login', `${advice} instead`)

    draft.edit(
      { kind: 'set', path: ['scrape_configs', index, 'basic_auth'], yaml: login },
      `add to the job ${name}:\n  basic_auth: ${login}`,
    )
    if (draft.problem !== null) throw refusal(name, `in ${configFile}, ${draft.problem}`, advice)
  }
  return draft
}
