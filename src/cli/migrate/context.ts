// What `promhive migrate` uses of the outside world. No server runs during a part of a migration, so neither a lost
// terminal nor a single Ctrl-C may end the command.
import { writeSync } from 'node:fs'
import type { Host } from '../../core/ports/host.ts'
import { nodeHost } from '../../core/ports/node/host.ts'
import { terminalDialog } from '../init/dialog.ts'
import { checkProgramCanServe } from '../init/service.ts'
import { forTerminal } from '../tool/terminal-text.ts'
import { toolPorts } from '../tool/tool-io.ts'

export type Context = Host &
  Readonly<{
    print: (text: string) => void
    ask: (question: string, defaultAnswer: string) => Promise<string>
    /** From this call on, the process ignores a closed terminal and the first Ctrl-C. */
    outliveTerminal: () => void
    /** Throws if a service could not run this installation of Promhive. */
    checkProgramCanServe: () => void
  }>

export function processContext(): Context {
  // The service must be able to read new files, whatever root's umask is
  process.umask(0o022)
  return { ...nodeHost(toolPorts), print, ask, outliveTerminal, checkProgramCanServe }
}

const stdoutDescriptor = 1

function print(text: string): void {
  try {
    // `forTerminal` makes control characters harmless
    writeSync(stdoutDescriptor, forTerminal(`${text}\n`))
  } catch {
    // The terminal is gone, but the migration must continue
  }
}

function ask(question: string, defaultAnswer: string): Promise<string> {
  // `print` does not buffer
  const flushNothing = (): void => {}
  const dialog = terminalDialog(process.stdout, flushNothing, 'Nothing was changed. In a script, give --yes')
  return dialog.ask(question, defaultAnswer).finally(() => dialog.close())
}

function outliveTerminal(): void {
  process.on('SIGHUP', () => {})
  process.once('SIGINT', () =>
    print('\nTo stop now may leave you without monitoring until you repeat the command. Ctrl-C again stops it.'),
  )
}
