// The command lines of `promhive status`, `dismiss` and `check`. All concern the server that `promhive init` has set up
// in the current directory, or else the service.
import { Command } from 'commander'
import { PromhiveError } from '../../core/base/errors.ts'
import { setShortRunFlags } from '../../core/ports/node/heap-flags.js'
import { defaultUrl, directoryArguments } from '../init/local-service.ts'
import { olderSetupAdvice } from '../init/older-setup.ts'
import { flagsProblem, startFile } from '../init/start-file.ts'
import { onlyOnce } from '../tool/only-once.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { DismissFlags } from './dismiss.ts'
import type { StatusFlags } from './status.ts'

/** The default of --http.config.file. */
const noLoginFile = ''

export function statusCommand(io: ToolIo): Command {
  const command = new Command('promhive status')
    .description('Shows which targets of a running server are down, which alerts fire, and what else is wrong.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .option('--url <url>', 'the server', defaultUrl(io))
    .option('--http.config.file <file>', 'file with the login', noLoginFile)
    .action(async (flags: StatusFlags) => {
      const { printStatus } = await import('./status.ts')
      await printStatus(flags, io)
    })
  return onlyOnce(command)
}

export function dismissCommand(io: ToolIo): Command {
  const command = new Command('promhive dismiss')
    .description('Says that what a blind spot misses is gone on purpose. If it returns, it is expected again.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .argument('[id...]', 'the ids that `promhive status` shows')
    .option('--job <job>', 'dismiss all entries with this label job')
    .option('--url <url>', 'the server', defaultUrl(io))
    .option('--http.config.file <file>', 'file with the login', noLoginFile)
    .action(async (ids: string[], flags: DismissFlags) => {
      const { dismiss } = await import('./dismiss.ts')
      await dismiss(ids, flags, io)
    })
  return onlyOnce(command)
}

export function checkCommand(io: ToolIo, setExitCode: (code: number) => void): Command {
  return new Command('promhive check')
    .description('Checks the flags and all files of the server in this directory, or else those of the service.')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .action(async () => {
      // If an older release has set up this directory, do not fall back to the service: the user would mistake the
      // service's result for that of the directory
      const advice = olderSetupAdvice('.')
      if (advice !== null) throw new PromhiveError('NOT_FOUND', `cannot use ${startFile}: ${advice}`)

      const { checkService } = await import('../tool/check/service.ts')
      const clone = (await import('../git/clone.ts')).findClone(io)
      setShortRunFlags()
      // An empty list of flags makes `checkService` check this machine's systemd service
      const fileFlags = clone?.args ?? directoryArguments(io)
      const problem = fileFlags && flagsProblem(fileFlags)
      if (problem !== null) throw new PromhiveError('CONFIG_INVALID', problem)
      const flags = fileFlags ?? []
      setExitCode(await checkService(flags, clone?.io ?? io, { isStrict: true, clone }))
      if (clone !== null && clone.unchecked.size > 0)
        io.printError(
          `Not checked, because git does not have them: ${[...clone.unchecked].join(', ')}. A server needs them.`,
        )
    })
}
