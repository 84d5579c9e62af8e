// Lets a node run `promhive tool` in a process of its own.
import { PromhiveError } from '../../core/base/errors.ts'
import { nodePrograms } from '../../core/ports/node/programs.ts'
import { program } from '../init/service.ts'

export async function runTool(toolArgs: readonly string[], timeoutMs: number): Promise<void> {
  const [command, ...args] = [...program, 'tool', ...toolArgs]
  const { exitCode, errors } = await nodePrograms().run({ command: command!, args, environment: {}, timeoutMs })
  if (exitCode !== 0) throw new PromhiveError('UNAVAILABLE', `cannot run promhive tool: ${errors.trim()}`)
}
