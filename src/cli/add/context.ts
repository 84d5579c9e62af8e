// Reads an installation's files, and tries its targets, as its server would.
import { accessSync, constants, existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { dirname } from 'node:path'
import { processEnvironment } from '../../config/node/environment.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { nodeProber } from '../../core/ports/node/prober.ts'
import { nodePrograms } from '../../core/ports/node/programs.ts'
import { nodeRandom } from '../../core/ports/node/random.ts'
import type { TargetContext } from '../../server/targets/mod.ts'
import { sleep, toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { pathOf, type Installation } from '../init/installation.ts'
import { serviceGroupId, servicePrograms } from './service-programs.ts'

export function targetContext(installation: Installation, io: ToolIo, access: 'read' | 'write'): TargetContext {
  const { flags, isService, serviceVariables } = installation
  const configFile = pathOf(installation, flags['config.file'])
  if (!existsSync(configFile))
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot find ${configFile}: correct --config.file in ${installation.flagsFile.path}`,
    )

  const directory = dirname(configFile)
  try {
    if (access === 'write') accessSync(directory, constants.W_OK)
  } catch {
    throw new PromhiveError('BAD_REQUEST', `cannot write to ${directory}: run this command with sudo`)
  }

  // The clock's own `sleep` would let the process end between two slices of work
  const clock = { ...toolPorts.clock, sleep }
  // These variables may name a proxy
  const prober = nodeProber({ environment: isService ? Object.fromEntries(serviceVariables) : process.env })
  const programs = isService && process.getuid?.() === 0 ? servicePrograms(serviceVariables) : nodePrograms()
  const env = (name: string): string | undefined => processEnvironment(name) ?? serviceVariables.get(name)

  // A command lists the targets several times
  const printedProblems = new Set<string>()
  const onSkippedFile = (problem: string): void => {
    if (printedProblems.has(problem)) return
    printedProblems.add(problem)
    io.printError(
      `WARNING: ${problem}\nIts targets are left out, and a restart of the server ends them. Correct that file.`,
    )
  }

  return {
    configFile,
    source: { readFile: io.readFile, glob: io.glob, env },
    // A node with external NATS servers shares no files, and so writes no marker with its name. Its default name is
    // `host:port`, for which the label `__promhive_node__` also accepts the host
    externalNodeName: flags['cluster.nats'].length > 0 ? flags['cluster.name'] || hostname() : null,
    lookbackMs: flags['query.lookback-delta'],
    ...(isService && { serverGroupId: serviceGroupId }),
    onSkippedFile,
    parsed: { ruleFiles: new Map(), targetFiles: new Map() },
    ports: { http: toolPorts.http, clock, random: nodeRandom(), checks: { prober, programs, clock } },
  }
}
